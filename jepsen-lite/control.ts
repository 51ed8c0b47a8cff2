/**
 * A control with a known error (requirement 68): reads of a follower that is cut off from its
 * leader, recorded as if they were linearizable. A checker that accepts this history is useless.
 * Returns null if no write or no read succeeded, so that the history proves nothing.
 */

import { waitFor } from '../test/harness/processes/shared/wait-for.js';
import { Connection } from './connection.js';
import { losePowerEverywhere } from './disk-nemeses.js';
import { type FaultTargets, healAll } from './nemesis.js';
import { Recorder } from './recorder.js';

const writes = 5;
const key = 'control';

export async function staleReadControl({ cluster, links }: FaultTargets): Promise<Recorder | null> {
  const history = new Recorder();
  const leader = await cluster.leader();
  const follower = cluster.ids.find((id) => id !== leader)!;
  const writer = await Connection.open(cluster.address(leader));
  const reader = await Connection.open(cluster.address(follower));
  if (writer === null || reader === null) throw new Error('control: the nodes do not answer');
  const [p, q] = [history.newProcess(), history.newProcess()];
  const run = async (on: Connection, process: number, f: string, words: readonly string[]) => {
    const call = Recorder.now();
    const [r] = (await on.ask([words])) ?? [];
    if (r === undefined || r instanceof Error) return;
    const a = f === 'write' ? { a: words[2] } : {};
    history.add({ p: process, k: key, f, ...a, call, ret: Recorder.now(), st: 'ok', r });
  };
  await run(writer, p, 'write', ['SET', key, 'before']);
  await cluster.equalDigest();
  await reader.ask([['READONLY']]);
  // The follower may have just restarted, and answers once it knows how old its state is.
  await waitFor('stale reads', async () => {
    const [reply] = (await reader.ask([['GET', key]])) ?? [];
    return reply === 'before' || null;
  });
  // Only this link is cut, which is fast: a follower that is cut off soon refuses stale reads too.
  links.cut(leader, follower);
  for (let count = 0; count < writes; count++) {
    await run(writer, p, 'write', ['SET', key, `after ${count}`]);
    await run(reader, q, 'read', ['GET', key]);
  }
  links.heal();
  writer.close();
  reader.close();
  await cluster.ready();
  const done = (f: string) => history.operations.filter((operation) => operation.f === f).length;
  return done('write') > 1 && done('read') > 0 ? history : null;
}

const writesBeforePowerLoss = 500;
const comeBackMsMax = 8000;

/**
 * With `durability os` a power loss on all nodes loses acknowledged writes. If it does not, the
 * power losses of this run prove nothing. Returns the number of lost writes.
 */
export async function powerLossControl(harm: FaultTargets): Promise<number> {
  const { cluster } = harm;
  const leader = await cluster.leader();
  const writer = await Connection.open(cluster.address(leader));
  const acknowledged: string[] = [];
  for (let at = 0; at < writesBeforePowerLoss; at++) {
    const name = `power:${at}`;
    const [reply] = (await writer?.ask([['SET', name, 'x']])) ?? [];
    if (reply === 'OK') acknowledged.push(name);
  }
  writer?.close();
  await losePowerEverywhere(harm);
  await healAll(harm);
  // Nodes that find their log missing do not serve, which counts as a loss too.
  const back = await cluster.leader(comeBackMsMax).catch(() => null);
  if (back === null) return acknowledged.length;
  const reader = await Connection.open(cluster.address(back));
  const [values] = (await reader?.ask([['MGET', ...acknowledged]])) ?? [];
  reader?.close();
  if (!Array.isArray(values)) return acknowledged.length;
  return values.filter((value) => value === null).length;
}
