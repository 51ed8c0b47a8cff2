/**
 * The files that deploy nodes: each is checked by a tool of its system, and the commands in them
 * run as processes. Containers and systemd themselves do not run here.
 */

import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { nodeConfig } from '../../../src/settings/node-config.js';
import { readEnvironment } from '../../../src/settings/sources.js';
import { imageVariables } from '../../harness/deployment/image.js';
import { needs } from '../../harness/processes/tools.js';

const root = fileURLToPath(new URL('../../../', import.meta.url));
const examples = path.join(root, 'examples');
const read = (name: string) => readFileSync(path.join(examples, name), 'utf8');
const password = 'a-long-password';
const secret = 'another-long-secret';

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(path.join(tmpdir(), 'tgcache-deployment-'));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

/** Runs a tool, which must succeed without any message on stderr. */
function check(tool: string, words: readonly string[], env: NodeJS.ProcessEnv = {}): void {
  const { status, stderr, stdout } = spawnSync(tool, words, {
    cwd: dir,
    encoding: 'utf8',
    env: { ...process.env, ...env },
  });
  expect([status, stderr], stdout).toEqual([0, '']);
}

it('systemd accepts the units, and finds them hardened', () => {
  needs('systemd-analyze');
  const units = ['tgcache.service', 'tgcache-backup.service', 'tgcache-backup.timer'].map((name) =>
    path.join(examples, 'systemd', name),
  );
  check('systemd-analyze', ['verify', ...units]);
  for (const unit of units.slice(0, 2)) {
    check('systemd-analyze', ['security', '--offline=true', '--threshold=20', unit]);
  }
});

it.each(['tgcache.service', 'tgcache-backup.service'])(
  '%s makes a filtered system call fail instead of killing Node.js',
  (name) => {
    const unit = read(`systemd/${name}`);
    expect(unit).toMatch(/^SystemCallFilter=/m);
    expect(unit).toMatch(/^SystemCallErrorNumber=EPERM$/m);
  },
);

it('each alert fires when it should, and only then', () => {
  needs('promtool');
  for (const name of ['alerts.yml', 'alerts.test.yml']) {
    writeFileSync(path.join(dir, name), read(`prometheus/${name}`));
  }
  check('promtool', ['test', 'rules', 'alerts.test.yml']);
  const alerts = [...read('prometheus/alerts.yml').matchAll(/alert: (\w+)/g)].map(
    ([, name]) => name,
  );
  const page = readFileSync(path.join(root, 'docs/reference/findings-and-alerts.md'), 'utf8');
  expect(alerts.filter((name) => !page.includes(`| \`${name}\` |`))).toEqual([]);
});

describe('containers', () => {
  const env = { TGCACHE_REQUIREPASS: password, TGCACHE_CLUSTER_SECRET: secret };

  it('the variables of each service describe a node', () => {
    const { services } = parse(read('docker/compose.yaml'), { merge: true }) as {
      services: Record<string, { environment: Record<string, string> }>;
    };
    for (const [id, { environment }] of Object.entries(services)) {
      const filled = Object.entries({ ...imageVariables(), ...environment }).map(
        ([name, value]) => [name, value.replace(/\$\{(\w+):.*\}/, (_, key) => env[key as never])],
      );
      const config = nodeConfig(readEnvironment(Object.fromEntries(filled)));
      expect(config.id).toBe(id);
      expect(config.peerAdvertise).toEqual({ host: id, port: 17001 });
      expect(config.initialCluster).toHaveLength(Object.keys(services).length);
    }
  });
});
