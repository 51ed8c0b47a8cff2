/** This version's offline tools replay a log that the last release wrote. */
import { execFile } from 'node:child_process';
import { createReadStream } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { ask } from '../../../../src/admin/client/ask.js';
import { readBackup } from '../../../../src/admin/restore/restore.js';
import { program } from '../../../harness/processes/shared/compiled.js';
import { waitFor } from '../../../harness/processes/shared/wait-for.js';
import { VersionedCluster } from './versions.js';

/** It stores which commands its user may send, including some that only the server knows. */
const script = `
  redis.pcall('SET', 'other', 'denied')
  local allowed = {}
  local calls = {{'ping'}, {'flushall'}, {'monitor'}, {'watch', 'app:k'}, {'watch', 'k'}}
  for _, words in ipairs(calls) do
    allowed[#allowed + 1] = tostring(redis.acl_check_cmd(unpack(words)))
  end
  return redis.call('SET', KEYS[1], table.concat(allowed, ' '))`;

it("backup extract and recover give a restricted user's scripts the node's results", async () => {
  const { nodes } = await VersionedCluster.start('last');
  onTestFinished(() => nodes.destroy());
  const leader = await nodes.leader();
  await nodes.command(leader, ...'ACL SETUSER app on >secret ~app:* +@all -@dangerous'.split(' '));
  const commands = [
    ['AUTH', 'app', 'secret'],
    ['EVAL', script, '1', 'app:allowed'],
  ];
  const address = nodes.address(leader);
  expect(await ask({ address, password: '', commands, timeoutMs: 60_000 })).toEqual(['OK', 'OK']);
  const [index, digest] = (await nodes.command(leader, 'TGCACHE', 'APPLIED')) as [number, unknown];
  await nodes.killAll();

  const { dataDir } = nodes.node(leader);
  const run = (...words: string[]) =>
    promisify(execFile)(process.execPath, [program, ...words, '--data-dir', dataDir]);
  const file = path.join(nodes.dir, 'extracted');
  await run('backup', 'extract', file, '--before', String(index + 1));
  expect((await readBackup(file, createReadStream(file))).digest).toBe(String(digest));

  await run('recover', '--yes');
  // The operator may only have installed the new version for its tools.
  nodes.restart(leader);
  const read = () => nodes.command(leader, 'MGET', 'app:allowed', 'other');
  const values = (await waitFor('the recovered node', read)) as unknown[];
  expect(values.map(String)).toEqual(['true false false true false', 'null']);
});
