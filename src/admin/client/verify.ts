/** Implements `cluster verify`. */
import { CommandError } from '../command-error.js';
import { ask } from './ask.js';
import type { Nodes } from './nodes.js';
import { errorForPeople } from './refusals.js';
import { followersFirst, rankedNodes } from './status.js';

/**
 * The timeout is long, because a consistency check may have to wait for nodes to finish writing
 * their snapshots, and each node then reads all its data.
 */
const checkMsMax = 3_600_000;

type NodeResult = [id: string, result: string, detail: string];

/**
 * Compares the nodes' data. If an earlier check couldn't tell which node was right (a dispute),
 * `clears` declares the current data correct, and deletes the copies of the disputed data that
 * nodes have saved. Throws CommandError if the check has no result.
 */
export async function verifyCluster(
  { addresses, ...login }: Nodes,
  clears = false,
): Promise<NodeResult[]> {
  const [address] = await rankedNodes(addresses, login, followersFirst);
  const commands = [['TGCACHE', 'VERIFY', ...(clears ? ['CLEAR'] : [])]];
  const request = {
    ...login,
    address: address!,
    commands,
    timeoutMs: 5000,
    extraTimeMs: checkMsMax,
  };
  const [reply] = await ask(request).catch((error: Error) => [error]);
  if (reply instanceof Error)
    throw new CommandError(`couldn't verify the data: ${errorForPeople(reply.message)}`);
  return reply as NodeResult[];
}
