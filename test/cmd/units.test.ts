/** The parts of the command line that need no cluster. */

import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { PassThrough } from 'node:stream';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { confirm } from '../../cmd/confirm.js';
import { statusTable } from '../../cmd/status-table.js';
import { connectionHelp } from '../../src/admin/local-cluster/connection-help.js';
import { clusterCommand, ownCommand } from '../../src/admin/own-command.js';
import { down, follower, leader } from '../admin/client/statuses.js';

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(path.join(tmpdir(), 'tgcache-cmd-'));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

describe('the package', () => {
  it('is not built if only package.json exists, as in the first layer of an image', () => {
    const description = new URL('../../package.json', import.meta.url);
    copyFileSync(description, path.join(dir, 'package.json'));
    const { status, stderr } = spawnSync('npm', ['run', 'prepare'], { cwd: dir, encoding: 'utf8' });
    expect(status, stderr).toBe(0);
  });

  it.each([
    ['/usr/local/bin/tgcache-node', 'tgcache-node'],
    ['/project/node_modules/.bin/tgcache-node', 'npx tgcache-node'],
    ['/clone/dist/cmd/tgcache-node.js', expect.stringMatching(/^node .*tgcache-node\.js$/)],
  ])('called as %s names itself as the operator can type it', (called, name) => {
    const [node, own] = process.argv;
    process.argv[1] = called;
    try {
      expect(ownCommand()).toEqual(name);
    } finally {
      process.argv = [node!, own!, ...process.argv.slice(2)];
    }
  });
});

it('takes Ctrl-C at a question for a no', async () => {
  const stdin = Object.assign(new PassThrough(), { isTTY: true });
  const spies = [
    vi.spyOn(process, 'stdin', 'get').mockReturnValue(stdin as unknown as typeof process.stdin),
    vi.spyOn(process.stderr, 'write').mockReturnValue(true),
  ];
  const { isTTY } = process.stderr;
  process.stderr.isTTY = true;
  try {
    const answer = confirm('All keys are deleted.', false);
    stdin.write('\x03');
    await expect(answer).rejects.toThrow('nothing was changed');
  } finally {
    process.stderr.isTTY = isTTY;
    for (const spy of spies) spy.mockRestore();
  }
});

describe('commands that messages suggest', () => {
  it.each([
    'a b',
    "it's",
    '"both\' kinds"',
    'C:\\data\\new',
    '$HOME `id` $(id) *',
    '~',
    'ünï\ncode',
  ])('a shell takes the directory %j as it is', (name) => {
    const command = clusterCommand(path.join(dir, name), 'status');
    const words = command.slice(command.indexOf(' cluster ') + 1);
    const shell = spawnSync('sh', ['-c', `printf '%s|' ${words}`], { encoding: 'utf8' });
    expect(shell.stdout).toBe(`cluster|status|--dir|${path.join(dir, name)}|`);
  });

  it('contain the password option, and no removed members', () => {
    const text = connectionHelp(
      [
        { ...down, role: 'removed' },
        { ...leader, address: 'h:2' },
      ],
      { host: 'h', port: 3 },
      true,
    );
    expect(text.split('\n')).toEqual([
      'Web console: http://h:3/',
      '',
      'Connect:',
      '  redis-cli -c --askpass -p 2',
      expect.stringMatching(/\(\['redis:..h:2'\], .*, redisOptions: { password: PASSWORD } }\)$/),
      expect.stringMatching(/h:2' }\], defaults: { password: PASSWORD } }\)$/),
      '  HTTP:       curl --user default http://h:3/v1/keys',
    ]);
  });

  it('contain the directory only if it is needed', () => {
    const end = (at: string) => clusterCommand(path.resolve(at), 'kill', 'n1').split(' n1')[1];
    expect(['tgcache-data', 'other', '.'].map(end)).toEqual(['', ' --dir other', ' --dir .']);
  });
});

describe('status', () => {
  it('is a sorted table in plain text, or with colours', () => {
    const nodes = [down, follower, { ...leader, version: '1.2.3' }];
    expect(`\n${statusTable(nodes, false)}`).toBe(`
node  role      term  commit  applied  lag  keys  memory  clients  address         http    version
n1    follower     3     120      118    2    10    2.0K        1  127.0.0.1:7001  h:8001  unknown
n2    leader       3     120      120    0    10    2.0K        1  127.0.0.1:7001  h:8001  1.2.3
n3    down         -       -        -    -     -       -        -  127.0.0.1:7001  h:8001  -`);
    expect(statusTable([down], true)).toContain('\u001b[31mn3');
  });

  it('ends with the warnings about memory', () => {
    const nodes = [{ ...leader, memoryWarning: 'it does not fit' }, down];
    expect(statusTable(nodes, false).split('\n').slice(3)).toEqual(['Warning: it does not fit.']);
  });
});
