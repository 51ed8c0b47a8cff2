/**
 * Refuses writes to keys whose home is another cluster, by finding the linked prefixes (homes.ts)
 * that a command writes to.
 */
import { Level, newestLevel } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import { encodePrefix, startsWith } from '../../bytes/prefixes.js';
import type { SpecBase, WriteGuard, WriteSpec } from '../../specs/command-spec.js';
import { keyPositions, useOfKey } from '../../specs/key-arguments.js';
import type { Homes, LinkedPrefix } from './homes.js';

/** Commands that change whole databases, and so count as writing to every prefix. */
const wholeDatabases: ReadonlySet<string> = new Set(['flushall', 'flushdb', 'swapdb']);

export class HomeGuard implements WriteGuard {
  constructor(private readonly homes: Homes) {}

  get mayRefuse(): boolean {
    return this.homes.elsewhere.length > 0 || this.homes.unconfirmed.length > 0;
  }

  refusal(spec: WriteSpec, args: Args, level: number): string | null {
    return this.mayRefuse ? homeRefusal(this.homes, spec, args, level) : null;
  }
}

/** Returns the error for a command that writes keys whose home is or may be elsewhere, or null. */
export function homeRefusal(
  { elsewhere, unconfirmed }: Homes,
  spec: SpecBase,
  args: Args,
  level: number,
): string | null {
  const found = writtenOf(elsewhere, spec, args, level);
  if (found !== undefined) return notHome(found, level);
  const doubted = writtenOf(unconfirmed, spec, args, level);
  return doubted === undefined ? null : notConfirmed(doubted);
}

/** Returns whether the command may write keys that other clusters copy from this one. */
export function mayWriteCopied({ here }: Homes, spec: SpecBase, args: Args): boolean {
  if (here.length === 0) return false;
  // A script and a transaction may write any key.
  const mayWriteAny = spec.group === 'scripting' || spec.group === 'transactions';
  return mayWriteAny || writtenOf(here, spec, args, newestLevel()) !== undefined;
}

/** Returns a prefix under which the command writes a key, or undefined if there is none. */
function writtenOf(
  prefixes: readonly LinkedPrefix[],
  spec: SpecBase,
  args: Args,
  level: number,
): LinkedPrefix | undefined {
  if (prefixes.length === 0 || wholeDatabases.has(spec.name)) return prefixes[0];
  // A script's commands are checked individually as it runs them.
  if (spec.group === 'scripting' || spec.keys.first === 0) return undefined;
  // XREADGROUP changes its consumer group, although its key is declared read-only, as in Redis.
  const changesGroup =
    level >= Level.groupReadsOnlyAtHome &&
    (spec as Partial<WriteSpec>).waiting?.reads !== undefined;
  for (const [nth, index] of keyPositions(spec, args).entries()) {
    if (!changesGroup && useOfKey(spec, args, nth).startsWith('RO')) continue;
    const [start, end] = [args.start(index), args.end(index)];
    const found = prefixes.find(({ prefix }) => startsWith(args.bytes, start, end, prefix));
    if (found !== undefined) return found;
  }
  return undefined;
}

function notHome({ prefix, home, servers, epoch }: LinkedPrefix, level: number): string {
  const where = servers === null ? '' : ` at ${servers}`;
  const keys = `keys that begin with '${encodePrefix(prefix)}'`;
  const isPending = epoch === 0 && level >= Level.homeLineages;
  const doubt = isPending ? ' or come through it: the link is pending' : '';
  return `NOTHOME ${keys} are written in the cluster '${home}'${where}${doubt}`;
}

function notConfirmed({ prefix, unconfirmed }: LinkedPrefix): string {
  return (
    `NOTHOME keys that begin with '${encodePrefix(prefix)}' may have a new home since this ` +
    `cluster was restored: resume the link '${unconfirmed![0]}' to find out, or force the home here`
  );
}
