/**
 * Controls are deliberate violations that a run must detect (requirement 68). If one goes
 * undetected, a passing run proves nothing.
 */

import { waitFor } from '../test/harness/processes/shared/wait-for.js';
import { Connection } from './connection.js';
import { losePowerEverywhere } from './disk-nemeses.js';
import { type FaultTargets, healAll } from './nemesis.js';
import { Recorder } from './recorder.js';

const writes = 5;
const key = 'control';

/**
 * Records reads from a follower that is cut off from its leader as if they were linearizable. The
 * checker must reject the resulting history. Returns null if no write or no read succeeded after
 * the cut, because such a history proves nothing.
 */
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
  // If the follower has just restarted, it refuses reads until it knows how stale its state is.
  await waitFor('stale reads', async () => {
    const [reply] = (await reader.ask([['GET', key]])) ?? [];
    return reply === 'before' || null;
  });
  // A follower that has lost its leader soon refuses even stale reads, so there is little time.
  // Cutting only the link from the leader is quicker than isolating the follower completely.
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
  // One write came before the cut, so it doesn't count.
  return done('write') > 1 && done('read') > 0 ? history : null;
}

const writesBeforePowerLoss = 500;
/** How long to wait for a leader after the power loss. */
const comeBackMsMax = 8000;

/**
 * Cuts the power to all nodes and returns the number of acknowledged writes that were lost. With
 * `durability os` some must be lost. If none are, this run's simulated power losses prove nothing.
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
