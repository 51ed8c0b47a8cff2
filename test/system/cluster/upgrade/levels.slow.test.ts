import { afterEach, describe, expect, it } from 'vitest';
import { ask } from '../../../../src/admin/client/ask.js';
import { newestLevel } from '../../../../src/levels.js';
import { VersionedCluster } from './versions.js';

let cluster: VersionedCluster;
afterEach(() => cluster.nodes.destroy());

const level = newestLevel();
const timeoutMs = 20_000;

describe('a cluster of two versions', () => {
  it('refuses what the older does not know, by its name, until all do', async () => {
    cluster = await VersionedCluster.start('this', { set: ['follower-writes=forward'] });
    const { nodes } = cluster;
    await cluster.works(level);
    // It is no setting of the operator.
    expect(await nodes.command('n1', 'CONFIG', 'GET', 'level')).toEqual([]);
    const change = nodes.command(await nodes.leader(), 'CONFIG', 'SET', 'level', '1');
    await expect(change).rejects.toThrow('Unknown option');
    await cluster.replace('n1', 'next');
    await cluster.replace('n2', 'next');
    await cluster.lead('n1');
    const text = "ERR 'shout' is for clusters whose nodes all know it: n3 runs an older version";
    const shout = (id: string) => nodes.command(id, 'SHOUT', 'k', 'v');
    await expect(shout('n1')).rejects.toThrow(text);
    await expect(shout('n2')).rejects.toThrow(text);
    await expect(shout('n3')).rejects.toThrow("unknown command 'SHOUT'");
    for (const id of ['n1', 'n2']) {
      const commands = [['MULTI'], ['SET', 'k', 'v'], ['SHOUT', 'k', 'v'], ['EXEC']];
      const replies = await ask({
        address: nodes.address(id),
        password: '',
        commands,
        timeoutMs,
      });
      expect(replies.slice(2).map(String)).toEqual([
        expect.stringContaining(text),
        expect.stringContaining('EXECABORT'),
      ]);
    }
    await cluster.lead('n3');
    // It would not know itself that it is the older one.
    await expect(shout('n2')).rejects.toThrow(text);
    await nodes.command('n3', 'SET', 'k', 'old');
    await nodes.equalDigest();
    await cluster.replace('n3', 'next');
    await cluster.works(level);
    expect(await shout('n2')).toBe('OK');
    await cluster.works(level + 1);
    expect(String(await nodes.command('n3', 'GET', 'k'))).toBe('V');
    await nodes.equalDigest();
    await cluster.refusesToGoBack('n2', 'this');
  }, 300_000);
});
