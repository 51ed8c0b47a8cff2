/**
 * Collects the names that programs outside rely on, from the source and from a running server.
 * Internal types may change their names at any time, so their fields are compared as groups.
 */

import type { Command } from 'commander';
import { makeProgram } from '../../../../cmd/program.js';
import * as features from '../../../../src/features/features.js';
import { settingsTable } from '../../../../src/settings/settings-table.js';
import { startCluster } from '../../../harness/scenario/index.js';
import { SourceNames } from './source-names.js';

const shapeFolders = Object.keys(features).map((name) => `src/features/${name}/shapes/`);

/** A line is a name, or the names of a group that stay together, with spaces between them. */
export type PublicNames = Readonly<Record<string, readonly string[]>>;

export async function publicNames(): Promise<PublicNames> {
  const source = new SourceNames();
  return {
    settings: settingsTable.map(({ name }) => name),
    commandLine: namesOfCommand(await makeProgram('0.0.0', true), ''),
    packageExports: source.exportsOf('src/client/index.ts', 'src/testing/index.ts'),
    jsonFields: source.fieldGroupsIn(...shapeFolders, 'src/group/node-reports.ts'),
    logFields: source.logFields(),
    ...(await servedNames()),
  };
}

/** A released group may have gained names, but none may be missing. */
export function missingNames(released: PublicNames, present: PublicNames): string[] {
  return Object.entries(released).flatMap(([list, lines]) => {
    const groups = (present[list] ?? []).map((line) => new Set(line.split(' ')));
    const isThere = (line: string) =>
      groups.some((group) => line.split(' ').every((name) => group.has(name)));
    return lines.filter((line) => !isThere(line)).map((line) => `${list}: ${line}`);
  });
}

function namesOfCommand(command: Command, above: string): string[] {
  const name = `${above}${command.name()}`;
  const options = command.options.flatMap(({ long, short }) => [long ?? '', short ?? '']);
  const own = [name, ...options.filter((option) => option !== '')].join(' ');
  return [own, ...command.commands.flatMap((each) => namesOfCommand(each, `${name}/`))];
}

interface Operation {
  readonly parameters: readonly { readonly name: string }[];
}

async function servedNames(): Promise<PublicNames> {
  const { leader } = await startCluster();
  const get = async (path: string) => (await leader.http('GET', path)).body.toString();
  const ask = async (...command: string[]) => {
    const { body } = await leader.http('POST', '/', { body: JSON.stringify(command) });
    return JSON.parse(body.toString()).result;
  };
  const { paths } = JSON.parse(await get('/v1/openapi.json'));
  const routes = Object.entries<Record<string, Operation>>(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, { parameters }]) =>
      [`${method}:${path}`, ...parameters.map(({ name }) => name)].join(' '),
    ),
  );
  const metrics = (await get('/metrics')).matchAll(/^# TYPE (\S+) (\S+)$/gm);
  const info: string = await ask('INFO', 'everything');
  return {
    routes,
    metrics: [...metrics].map(([, name, type]) => `${name} ${type}`),
    commands: (await ask('COMMAND', 'LIST')).sort(),
    infoFields: [...info.matchAll(/^([a-z_]\w*):/gm)].map(([, name]) => name!),
  };
}
