/**
 * The files that deploy nodes: each is checked by a tool of its system, and the commands in them
 * run as processes. Containers, Kubernetes and systemd themselves do not run here.
 */

import { type ChildProcess, execSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import http from 'node:http';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { ask } from '../../../src/admin/client/ask.js';
import { parseInfo } from '../../../src/admin/client/info.js';
import { nodeConfig } from '../../../src/settings/node-config.js';
import { readEnvironment } from '../../../src/settings/sources.js';
import { freeBasePort, program, waitFor } from '../../harness/processes/clusters.js';
import { needs } from '../../harness/processes/tools.js';
import { makeAuthority } from '../../net/certificates.js';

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

it('systemd accepts the unit, and finds it hardened', () => {
  needs('systemd-analyze');
  const unit = path.join(dir, 'tgcache.service');
  writeFileSync(unit, read('systemd/tgcache.service'));
  check('systemd-analyze', ['verify', unit]);
  check('systemd-analyze', ['security', '--offline=true', '--threshold=20', unit]);
});

it('each alert fires when it should, and only then', () => {
  needs('promtool');
  for (const name of ['alerts.yml', 'alerts.test.yml']) {
    writeFileSync(path.join(dir, name), read(`prometheus/${name}`));
  }
  check('promtool', ['test', 'rules', 'alerts.test.yml']);
  const alerts = [...read('prometheus/alerts.yml').matchAll(/alert: (\w+)/g)].map(
    ([, name]) => name,
  );
  const page = readFileSync(path.join(root, 'docs/production.md'), 'utf8');
  expect(alerts.filter((name) => !page.includes(`| \`${name}\` |`))).toEqual([]);
});

describe('containers', () => {
  const env = { TGCACHE_REQUIREPASS: password, TGCACHE_CLUSTER_SECRET: secret };

  it('Docker Compose accepts its file', () => {
    needs('docker-compose');
    writeFileSync(path.join(dir, 'compose.yaml'), read('docker/compose.yaml'));
    check('docker-compose', ['--file', 'compose.yaml', 'config', '--quiet'], env);
  });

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

it.each(['http', 'https'])('a container finds out whether its node answers %s', async (scheme) => {
  const { cert, key } = await (await makeAuthority()).issue();
  const answer = (_: unknown, response: ServerResponse) => response.end();
  const server =
    scheme === 'http' ? http.createServer(answer) : https.createServer({ cert, key }, answer);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const [, command = ''] = /^ +CMD (\[.*\])$/m.exec(read('docker/Dockerfile')) ?? [];
  const [, ...words] = JSON.parse(command.replace(':8001', `:${port}`)) as string[];
  const env = { ...process.env, TGCACHE_HTTP_TLS: scheme === 'https' ? 'yes' : 'no' };
  const exitCode = async () => (await once(spawn(process.execPath, words, { env }), 'exit'))[0];
  expect(await exitCode()).toBe(0);
  await new Promise((resolve) => server.close(resolve));
  expect(await exitCode()).toBe(1);
});

/** Returns the variables that the image sets. */
function imageVariables(): Record<string, string> {
  const [, lines = ''] = /^ENV ((?:.*\\\n)*.*)$/m.exec(read('docker/Dockerfile')) ?? [];
  return Object.fromEntries(lines.split(/\s*\\?\s+/).map((each) => each.split('=')));
}

interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: { readonly fieldRef?: object; readonly secretKeyRef?: { key: string } };
}

interface Manifest {
  readonly kind: string;
  readonly apiVersion: string;
  readonly spec: {
    template: { spec: { containers: { command: string[]; env: Variable[] }[] } };
  };
}

const manifests = () =>
  ['tgcache.yaml', 'restore.yaml']
    .flatMap((name) => parseAllDocuments(read(`kubernetes/${name}`)))
    .map((each) => each.toJS() as Manifest);

function manifestsOfShard(): Manifest[] {
  const [command] = /^sed .* tgcache\.yaml/m.exec(read(path.join('kubernetes', 'README.md')))!;
  const text = execSync(command, { cwd: path.join(root, 'examples/kubernetes'), encoding: 'utf8' });
  return parseAllDocuments(text).map((each) => each.toJS() as Manifest);
}

describe('Kubernetes', () => {
  it('has each field of the manifests, with its type', () => {
    const lines = manifests().map((manifest, at) => {
      const file = manifest.apiVersion.includes('/') ? manifest.apiVersion : 'core/v1';
      const types = path.join(root, 'node_modules/kubernetes-types', file);
      const type = `import('${types}').${manifest.kind}`;
      return `export const manifest${at}: ${type} = ${JSON.stringify(manifest)};`;
    });
    expect(lines).toHaveLength(5);
    const file = path.join(dir, 'manifests.ts');
    writeFileSync(file, lines.join('\n'));
    const options = { strict: true, noEmit: true, types: [], lib: ['lib.es5.d.ts'] };
    const errors = ts.getPreEmitDiagnostics(ts.createProgram([file], options));
    expect(errors.map(({ messageText }) => messageText)).toEqual([]);
  });

  describe('the command of the pods', () => {
    const pods: ChildProcess[] = [];
    afterEach(async () => {
      const ends = pods.map((pod) => (pod.exitCode === null ? once(pod, 'exit') : null));
      for (const pod of pods.splice(0)) pod.kill('SIGKILL');
      await Promise.all(ends);
    });

    it('forms a cluster of three, makes the fourth pod a spare, and adds a shard', async () => {
      const basePort = await freeBasePort(7);
      writeFileSync(
        path.join(dir, 'tgcache-node'),
        `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`,
        { mode: 0o755 },
      );
      for (let at = 0; at < 7; at++) pods.push(startPod(at, basePort));
      for (let at = 0; at < 7; at++) {
        // The probes.
        for (const probe of ['livez', 'readyz']) {
          const url = `http://127.0.0.1:${basePort + 1000 + at}/${probe}`;
          await waitFor(url, async () => ((await fetch(url)).ok ? true : null));
        }
      }
      const address = { host: '127.0.0.1', port: basePort };
      const commands = [['INFO', 'raft']];
      await waitFor('the spare', async () => {
        const [info] = await ask({ address, password, commands, timeoutMs: 5000 });
        const fields = parseInfo(String(info));
        expect(fields.get('voters')).toBe('tgcache-0,tgcache-1,tgcache-2');
        return fields.get('spares') === 'tgcache-3' || null;
      });
      const { env, here } = podOf(0, basePort);
      const orders = [
        ...read(path.join('kubernetes', 'README.md')).matchAll(/-- (tgcache-node shard .*)/g),
      ];
      const outputs = orders.map(([, line]) =>
        execSync(`${here(line!)} --connect 127.0.0.1:${basePort}`, {
          env,
          cwd: dir,
          stdio: 'pipe',
        }),
      );
      expect(String(outputs.at(-1))).toMatch(/^Moved 8,?192 slots/);
    });
  });

  function startPod(at: number, basePort: number): ChildProcess {
    const { command, env } = podOf(at, basePort);
    return spawn(command[0]!, command.slice(1), { env, stdio: 'ignore' });
  }

  /** Names and ports of pods become ports of this machine. The shard b begins with the fifth. */
  function podOf(at: number, basePort: number) {
    const id = at < 4 ? `tgcache-${at}` : `tgcache-b-${at - 4}`;
    const here = (text: string) =>
      text
        .replace(/\btgcache(-b|)-(\d)\.tgcache\1-peers:(\d+)/g, (_, b, pod, port) =>
          localAddress(basePort, Number(pod) + (b ? 4 : 0), Number(port)),
        )
        .replace(/^0\.0\.0\.0:(\d+)$/, (_, port) => localAddress(basePort, at, Number(port)))
        .replace(/^\/data$/, path.join(dir, id));
    const set = (at < 4 ? manifests() : manifestsOfShard()).find(
      ({ kind }) => kind === 'StatefulSet',
    )!;
    const [container] = set.spec.template.spec.containers;
    const env: Record<string, string> = { ...imageVariables() };
    for (const { name, value, valueFrom } of container!.env) {
      const key = valueFrom?.secretKeyRef?.key;
      const text = key === undefined ? (value ?? id) : key === 'password' ? password : secret;
      env[name] = text.replace(/\$\((\w+)\)/g, (_, variable) => env[variable]!);
    }
    for (const [name, text] of Object.entries(env)) env[name] = here(text);
    mkdirSync(env.TGCACHE_DATA_DIR!, { recursive: true });
    const PATH = `${dir}:${process.env.PATH}`;
    return { command: container!.command, env: { ...env, PATH }, here };
  }
});

/** Port 7001 of machine 0 becomes `basePort`, and that of the next one the next port. */
function localAddress(basePort: number, machine: number, port: number): string {
  return `127.0.0.1:${basePort + machine + port - 7001}`;
}
