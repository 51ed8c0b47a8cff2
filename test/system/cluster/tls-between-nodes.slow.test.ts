/** Real nodes change from plain text to TLS under load, and then send nothing readable. */
import { connect } from 'tgcache';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { TestCluster, waitFor } from '../../harness/processes/clusters.js';
import { NodeCertificates } from '../../harness/processes/node-certificates.js';
import { Recorder } from '../../harness/processes/recorder.js';

type Mode = 'no' | 'optional' | 'yes';
const ids = ['n1', 'n2', 'n3'];

describe('three nodes in plain text', () => {
  const recorder = new Recorder();
  const modes = new Map<string, Mode>();
  let certificates: NodeCertificates;
  let cluster: TestCluster;

  beforeAll(async () => {
    certificates = await NodeCertificates.create(...ids);
    cluster = await TestCluster.start({
      env: (at) => environmentOf(ids[at]!),
      relay: recorder.relay,
    });
  });
  afterAll(async () => {
    await cluster.destroy();
    recorder.close();
    certificates.remove();
  });

  function environmentOf(id: string): NodeJS.ProcessEnv {
    const mode = modes.get(id) ?? 'no';
    return mode === 'no' ? {} : certificates.environment(id, mode);
  }

  /** Restarts all nodes one by one. */
  async function change(mode: Mode): Promise<void> {
    for (const id of ids) {
      modes.set(id, mode);
      expect(await cluster.terminate(id)).toBe(0);
      cluster.restart(id);
      await cluster.ready();
    }
  }

  const plainTextPeers = () =>
    Promise.all(ids.map(async (id) => Number((await cluster.raft(id)).get('plain_text_peers'))));

  /** Writes at each node, so that followers forward some of it. */
  async function writeSecrets(): Promise<string[]> {
    const secrets = ['the-secret-key', 'the-secret-value', 'the-secret-password'];
    const [key, value, password] = secrets as [string, string, string];
    for (const id of ids) {
      await waitFor('the write', () => cluster.command(id, 'SET', `${key}-${id}`, value));
      expect(await cluster.command(id, 'GET', `${key}-${id}`)).toBe(value);
    }
    await waitFor('the user', () =>
      cluster.command(ids[0]!, 'ACL', 'SETUSER', 'ada', `>${password}`),
    );
    await cluster.equalDigest();
    return secrets;
  }

  it('change to TLS one by one, without a failed write, and keep their secrets then', async () => {
    expect(recorder.seen(await writeSecrets())).toContain('the-secret-value');
    expect(await plainTextPeers()).toEqual([2, 2, 2]);
    const servers = cluster.addresses.map(({ host, port }) => `redis://${host}:${port}`);
    const client = await connect({ servers, commandOptions: { timeout: 60_000 } });
    let written = 0;
    let isRunning = true;
    const load = (async () => {
      while (isRunning) expect(await client.incr('counter')).toBe(++written);
    })();
    try {
      await change('optional');
      await waitFor(
        'no plain text',
        async () => (await plainTextPeers()).join() === '0,0,0' || null,
      );
      await change('yes');
    } finally {
      isRunning = false;
      await load;
      client.destroy();
    }
    expect(written).toBeGreaterThan(100);
    expect(await cluster.command(await cluster.leader(), 'GET', 'counter')).toBe(String(written));
    expect(await plainTextPeers()).toEqual([0, 0, 0]);
    recorder.seen([]);
    expect(recorder.seen(await writeSecrets())).toEqual([]);
  });
});
