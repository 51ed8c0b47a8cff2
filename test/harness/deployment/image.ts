/** Reads the Dockerfile, for tests that run as processes what the image would run. */

import { readFileSync } from 'node:fs';
import { compiled } from '../processes/shared/compiled.js';

export const dockerfile = readFileSync(compiled('../examples/docker/Dockerfile'), 'utf8');

/** Returns the variables that the image sets. */
export function imageVariables(): Record<string, string> {
  const [, lines = ''] = /^ENV ((?:.*\\\n)*.*)$/m.exec(dockerfile) ?? [];
  return Object.fromEntries(lines.split(/\s*\\?\s+/).map((each) => each.split('=')));
}

/** Returns the program and arguments of the image's health check. */
export function imageHealthCheck(): string[] {
  const [, command = ''] =
    /^HEALTHCHECK .* CMD (.*)$/m.exec(dockerfile.replaceAll('\\\n', '')) ?? [];
  return JSON.parse(command);
}
