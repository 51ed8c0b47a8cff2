/** What the recorded replies can't show about HIMPORT. */
import { expect, it } from 'vitest';
import { startCluster, startNode } from '../../harness/scenario/index.js';
import { ask, logIn } from '../../harness/scenario/users.js';

it('a fieldset belongs to its connection, until RESET', async () => {
  const cluster = await startCluster();
  const [pipe, other] = [await cluster.node('n2').pipe(), await cluster.node('n2').pipe()];
  const set = 'HIMPORT SET h user ann 7';
  expect(await ask(pipe, 'HSET h old 1', 'HIMPORT PREPARE user name id', set, 'HGETALL h')).toEqual(
    [':1', '+OK', '+OK', '[id 7 name ann]'],
  );
  expect(await ask(other, set)).toEqual(['-ERR no such fieldset']);
  expect(await ask(pipe, 'RESET', set)).toEqual(['+RESET', '-ERR no such fieldset']);
  await cluster.equalDigest();
});

it('a retry on a new connection gets the first reply, and does not write again', async () => {
  const node = await startNode();
  const [pipe, next] = [await node.pipe(), await node.pipe()];
  const [session] = await ask(pipe, 'TGCACHE SESSION');
  const set = `TGCACHE ONCE ${session} 1 HIMPORT SET h user ann`;
  expect(await ask(pipe, 'HIMPORT PREPARE user name', set, 'DEL h')).toEqual(['+OK', '+OK', ':1']);
  expect(await ask(next, set, 'EXISTS h')).toEqual(['+OK', ':0']);
});

it('a long transaction gets the fields too', async () => {
  const pipe = await (await startNode()).pipe();
  const sets = Array.from({ length: 1100 }, (_, nth) => `HIMPORT SET h${nth} user ann`);
  await ask(pipe, 'HIMPORT PREPARE user name', 'MULTI', ...sets, 'EXEC');
  expect(await ask(pipe, 'DBSIZE', 'HGETALL h0')).toEqual([':1100', '[name ann]']);
});

it('fieldsets are bounded, and so are the transactions that use them', async () => {
  const pipe = await (await startNode({ 'client-query-buffer-limit': '1mb' })).pipe();
  const prepare = (name: string) => `HIMPORT PREPARE ${name} ${'f'.repeat(400_000)}`;
  expect(await ask(pipe, prepare('a'), prepare('a'), prepare('b'), prepare('c'))).toEqual([
    ...['+OK', '+OK', '+OK'],
    "-ERR a connection's fieldsets take at most 1048576 bytes",
  ]);
  const sets = ['x', 'y', 'z', 'w'].map((key) => `HIMPORT SET ${key} a 1`);
  expect((await ask(pipe, 'MULTI', ...sets, 'EXEC', 'DBSIZE')).slice(-2)).toEqual([
    expect.stringMatching(/^-EXECABORT .* exceeds client-query-buffer-limit/),
    ':0',
  ]);
});

it('needs permission for the key, and is refused in scripts', async () => {
  const pipe = await logIn(await startNode(), 'app', '+@hash +eval ~mine');
  const script = "EVAL return(redis.call('HIMPORT','SET','mine','user','ann')) 0";
  const sets = ['HIMPORT SET mine user ann', 'HIMPORT SET theirs user ann'];
  expect(await ask(pipe, 'HIMPORT PREPARE user name', ...sets, script)).toEqual([
    ...['+OK', '+OK'],
    expect.stringMatching(/^-NOPERM /),
    expect.stringContaining('not allowed from script'),
  ]);
});
