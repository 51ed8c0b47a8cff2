/** CONFIG at one node. */
import { beforeEach, describe, expect, it } from 'vitest';
import type { RespPipe } from '../../harness/conformance/resp-pipe.js';
import { type ScenarioNode, startCluster, startNode } from '../../harness/scenario/index.js';
import { cutOff, restartWith } from '../../harness/scenario/situations.js';
import { ask, plain } from '../../harness/scenario/users.js';

let node: ScenarioNode;
let client: RespPipe;

beforeEach(async () => {
  node = await startNode();
  client = await node.pipe();
});

/** Connects to a node that cannot change shared settings, because it has no leader. */
async function useRefusingNode(): Promise<void> {
  const cluster = await startCluster({ nodes: 2 });
  node = cluster.node('n2');
  await cutOff(cluster, node);
  client = await node.pipe();
}

describe('CONFIG', () => {
  it('SET inside a transaction changes settings of this node, but no shared ones', async () => {
    const queue = ['MULTI', 'SET k v', 'CONFIG SET timeout 7', 'CONFIG SET maxkeys 5'];
    const replies = await ask(client, ...queue, 'CONFIG SET maxmemory bla', 'EXEC');
    const shared = '-ERR CONFIG SET failed .*that all nodes share.*';
    const bad = '-ERR CONFIG SET failed .*maxmemory.*';
    expect(replies.at(-1)).toMatch(new RegExp(`^\\[\\+OK \\+OK ${shared} ${bad}\\]$`));
    expect(await ask(client, 'CONFIG GET timeout', 'CONFIG GET maxkeys')).toEqual([
      '[timeout 7]',
      '[maxkeys 0]',
    ]);
  });

  it('SET changes no setting of this node if a shared one is refused', async () => {
    await useRefusingNode();
    const [refused] = await ask(client, 'CONFIG SET timeout 7 maxkeys 5 maxmemory 1mb');
    expect(refused).toMatch(/^-CLUSTERDOWN /);
    expect(await ask(client, 'CONFIG GET timeout', 'CONFIG GET maxkeys')).toEqual([
      '[timeout 0]',
      '[maxkeys 0]',
    ]);
  });

  it("SET accepts Redis' policies, and logs the names of tgcache", async () => {
    const notes: string[] = [];
    const keepNotes = () => node.settings.onNote(({ text }) => notes.push(text));
    keepNotes();
    expect(await ask(client, 'CONFIG SET maxmemory-policy allkeys-lfu')).toEqual(['+OK']);
    expect(node.machine.clusterSetting('maxmemory-policy')).toBe('allkeys-tlru');
    expect(await ask(client, 'CONFIG GET maxmemory-policy')).toEqual([
      '[maxmemory-policy allkeys-tlru]',
    ]);
    expect(notes).toEqual([expect.stringContaining('allkeys-lfu is replaced by allkeys-tlru')]);
    // A change that was not made causes no warning.
    await useRefusingNode();
    keepNotes();
    await ask(client, 'CONFIG SET maxmemory-policy volatile-lfu');
    expect(notes).toHaveLength(1);
  });

  it('SET accepts limits above the capacity, and logs which one applies', async () => {
    const notes: string[] = [];
    node.settings.onNote(({ text }) => notes.push(text));
    expect(await ask(client, 'CONFIG SET maxmemory 24gb maxkeys 500000000')).toEqual(['+OK']);
    expect(notes).toEqual([]);
    expect(await ask(client, 'CONFIG SET maxmemory 256gb maxkeys 500000001')).toEqual(['+OK']);
    expect(node.machine.keyspace.maxmemory).toBe(256 * 2 ** 30);
    expect(notes).toEqual([
      expect.stringMatching(/^maxmemory exceeds a node's capacity: .* 24 GiB/),
      expect.stringMatching(/^maxkeys exceeds a node's capacity of 500000000 keys/),
    ]);
    expect(await ask(client, 'CONFIG SET maxmemory 0 maxkeys 0')).toEqual(['+OK']);
  });

  it('INFO names the policy noeviction under the default policy, or without a limit', async () => {
    const policy = async () =>
      /^maxmemory_policy:(.*)$/m.exec(String(await ask(client, 'INFO memory')))?.[1]?.trim();
    expect(await policy()).toBe('noeviction');
    await ask(client, 'CONFIG SET maxkeys 5');
    expect(await policy()).toBe('noeviction');
    await ask(client, 'CONFIG SET maxkeys 0 maxmemory 1mb maxmemory-policy volatile-tlru');
    expect(await policy()).toBe('volatile-tlru');
    await ask(client, 'CONFIG SET maxmemory 0');
    expect(await policy()).toBe('noeviction');
    expect(await ask(client, 'CONFIG GET maxmemory-policy')).toEqual([
      '[maxmemory-policy volatile-tlru]',
    ]);
  });

  it('SET does not fail because an earlier one did', async () => {
    node.settings.addCheck(['tls-ciphers'], () => 'the files cannot be used');
    const [failed, next] = await ask(client, 'CONFIG SET tls-ciphers x', 'CONFIG SET timeout 7');
    expect(failed).toMatch(/the files cannot be used$/);
    expect(next).toBe('+OK');
  });

  it('SET refuses settings with a fixed value', async () => {
    const [reply] = await ask(client, 'CONFIG SET daemonize yes');
    expect(reply).toMatch(/can't set immutable config$/);
  });

  it('SET accepts the current value, and settings whose purpose is fulfilled here', async () => {
    const facts = String(await ask(client, 'CONFIG GET *'));
    expect(facts).toContain('appendonly yes');
    const again = ['CONFIG SET durability fsync', `CONFIG SET port ${node.port}`];
    expect(await ask(client, ...again)).toEqual(['+OK', '+OK']);
    const settings = [
      ['save', ''],
      ['appendonly', 'no'],
      ['appendfsync', 'everysec'],
      ['stop-writes-on-bgsave-error', 'no'],
      ['maxmemory-samples', '10'],
      ['save', '3600 1 300 100'],
      ['busy-reply-threshold', '1000'],
      ['lua-time-limit', '10'],
      ['hash-max-ziplist-entries', '100'],
      ['hash-max-listpack-entries', '0'],
      ['hash-max-listpack-value', '128'],
      ['list-max-listpack-size', '-5'],
      ['list-compress-depth', '1'],
      ['set-max-intset-entries', '1000'],
      ['zset-max-listpack-value', '32'],
      ['tls-session-caching', 'no'],
      ['tls-session-cache-size', '5000'],
      ['tls-prefer-server-ciphers', 'yes'],
      ['tls-dh-params-file', '/etc/dh.pem'],
    ];
    for (const [name, value] of settings) {
      const replies = await client.ask([
        ['CONFIG', 'SET', name!, value!],
        ['CONFIG', 'GET', name!],
      ]);
      expect(replies.map(plain)).toEqual(['+OK', `[${name} ${value}]`]);
    }
    await ask(client, 'CONFIG SET repl-backlog-size 2mb');
    expect(await ask(client, 'CONFIG GET repl-backlog-size')).toEqual([
      '[repl-backlog-size 2097152]',
    ]);
    // Redis has two names for this setting.
    expect(await ask(client, 'CONFIG GET busy-reply-threshold')).toEqual([
      '[busy-reply-threshold 10]',
    ]);
  });

  it('SET explains why a guarantee is not available, and changes nothing then', async () => {
    const refused = [
      ['appendonly', 'maybe', "must be 'yes' or 'no'"],
      ['save', '10', 'Invalid save parameters'],
      ['maxmemory-clients', '200%', 'percentage argument must be less or equal to 100'],
      ['maxmemory-clients', 'half', 'or a percentage of maxmemory'],
      ['maxmemory-samples', '0', 'must be between 1'],
      ['hash-max-listpack-value', 'x', 'must be a memory value'],
      ['list-max-listpack-size', '1.5', 'must be between -2147483647'],
      ['durability', 'os', "can't set immutable config"],
    ] as const;
    for (const [name, value, why] of refused) {
      const [reply] = await ask(client, `CONFIG SET timeout 9 ${name} ${value}`);
      expect(reply).toMatch(`failed (possibly related to argument '${name}') - `);
      expect(reply).toContain(why);
    }
    expect(await ask(client, 'CONFIG GET timeout', 'CONFIG SET timeout 0 timeout 1')).toEqual([
      '[timeout 0]',
      expect.stringContaining('duplicate parameter'),
    ]);
  });

  it('SET does not promise an fsync that durability os omits', async () => {
    const pipe = await (await startNode({ durability: 'os' })).pipe();
    const [refused, ...others] = await ask(
      pipe,
      'CONFIG SET appendfsync always',
      'CONFIG SET appendfsync no',
      'CONFIG GET appendfsync',
    );
    expect(refused).toContain("this node runs with durability 'os'");
    expect(others).toEqual(['+OK', '[appendfsync no]']);
  });

  it('RESETSTAT counts itself', async () => {
    const [, , info] = await ask(client, 'SET k v', 'CONFIG RESETSTAT', 'INFO commandstats');
    expect(info).toContain('cmdstat_config|resetstat:calls=1,');
    expect(info).not.toContain('cmdstat_set');
    const [, , , , after] = await ask(
      client,
      'GET k',
      'CONFIG RESETSTAT',
      'GET k',
      'GET l',
      'INFO',
    );
    expect(after).toMatch(/keyspace_hits:1\r\nkeyspace_misses:1\r\n/);
  });

  it('GET does not return the secret of the peers', async () => {
    await restartWith(node, { 'cluster-secret': 'x'.repeat(20) });
    client = await node.pipe();
    expect(await ask(client, 'CONFIG GET cluster-secret')).toEqual(['[cluster-secret ]']);
  });

  it('output limits are refused with the errors of Redis', async () => {
    const texts = ['a b', 'other 1 2 3', 'normal x 1 1', 'normal 1 x 1', 'normal 1 1 x'];
    const set = ['CONFIG', 'SET', 'client-output-buffer-limit'];
    const faults = await client.ask(texts.map((text) => [...set, text]));
    const found = faults.map(({ raw }) => / argument (\w+ \w+ \w+)/.exec(raw)?.[1]);
    expect(found).toEqual([
      'Wrong number of',
      'Invalid client class',
      'Error in hard',
      'Error in soft',
      'Error in soft_seconds',
    ]);
  });
});

describe('CLIENT INFO', () => {
  it('includes the command itself', async () => {
    const [info] = await ask(client, 'CLIENT INFO');
    expect(info).toContain(' qbuf=26 ');
  });
});

describe('COMMAND INFO', () => {
  it('does not accept a part of a subcommand', async () => {
    expect(await ask(client, 'COMMAND INFO config|get|key')).toEqual(['[]']);
  });
});
