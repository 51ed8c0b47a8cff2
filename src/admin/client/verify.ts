/** Implements `cluster verify`. */
import { CommandError } from '../command-error.js';
import { ask } from './ask.js';
import type { Nodes } from './nodes.js';
import { errorForPeople } from './refusals.js';
import { followersFirst, rankedNodes } from './status.js';

/** A check may wait for snapshots, and then reads all data. */
const checkMsMax = 3_600_000;

/** @throws CommandError unless all nodes were found equal. */
export async function verifyCluster(
  { addresses, ...login }: Nodes,
  print: (line: string) => void,
  clears = false,
): Promise<void> {
  const [address] = await rankedNodes(addresses, login, followersFirst);
  const commands = [['TGCACHE', 'VERIFY', ...(clears ? ['CLEAR'] : [])]];
  const request = {
    ...login,
    address: address!,
    commands,
    timeoutMs: 5000,
    patienceMs: checkMsMax,
  };
  const [reply] = await ask(request).catch((error: Error) => [error]);
  if (reply instanceof Error) throw new CommandError(`no result: ${errorForPeople(reply.message)}`);
  const rows = reply as [id: string, result: string, detail: string][];
  for (const [id, result, detail] of rows) print(`${id}  ${result.padEnd(11)}  ${detail}`);
  const others = rows.filter(([, result]) => result !== 'equal');
  if (others.length > 0)
    throw new CommandError(others.map(([id, result]) => `${id} is ${result}`).join(', '));
}
