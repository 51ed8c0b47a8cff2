/** What the errors mean that simulated clients may get. */
import { SimFailure } from './failure.js';
import type { ErrorReply } from './resp.js';
import type { SimNode } from './sim-node.js';

const refusals = [
  /^(TRYAGAIN|MOVED|CLUSTERDOWN|LOADING|OOM) /,
  // An endless script undoes its whole transaction.
  /^ERR the script takes too many steps$/,
];

/** Returns true if the error names only nodes that have run an older version. */
export function namesOlderNodes(text: string, nodes: readonly SimNode[]): boolean {
  const named = /^ERR '[\w|]+' is for clusters whose nodes all know it: (.+)$/.exec(text)?.[1];
  const known = nodes
    .filter(({ wasOlder }) => wasOlder)
    .map(({ id }) => `${id} runs an older version`);
  return named?.split(', ').every((each) => known.includes(each)) ?? false;
}

/** Returns true if the level cannot rise until such nodes have reported. They may be cut off. */
export function waitsForOlderNodes(text: string, nodes: readonly SimNode[]): boolean {
  const named = /^TRYAGAIN not all nodes have reported their version.* Missing: (.+)$/.exec(
    text,
  )?.[1];
  const older = nodes.filter(({ wasOlder }) => wasOlder).map(({ id }) => id);
  return named?.split(', ').every((id) => older.includes(id)) ?? false;
}

/**
 * Returns `refused` if the command certainly had no effect. Throws for errors that a valid command
 * must not get.
 */
export function meaningOf({ text }: ErrorReply, nodes: readonly SimNode[]): 'refused' | 'unknown' {
  if (text.startsWith('UNCERTAIN ')) return 'unknown';
  if (refusals.some((refusal) => refusal.test(text)) || namesOlderNodes(text, nodes)) {
    return 'refused';
  }
  throw new SimFailure('replies', text);
}
