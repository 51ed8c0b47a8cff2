/** Implements `backup extract`, which replays a stopped node's log to back up an earlier state. */
import { z } from 'zod';
import { TgError } from '../../errors.js';
import type { LogMoment, UndoSpan } from '../../ports.js';
import type { ScriptHost } from '../../statemachine/api/scripts.js';
import type { StateMachine } from '../../statemachine/state-machine.js';
import { encodeBackup } from '../../storage/backup-format.js';
import { version } from '../../version.js';
import { type History, openCurrent, openKept } from './history.js';
import { outWarning } from './out-warning.js';
import { applyEntry } from './survivor.js';

/** The backup ends before the first entry whose index or time is at least `value`. */
export interface Before {
  readonly by: keyof LogMoment;
  readonly value: number;
}

export interface Extracted {
  readonly pieces: AsyncIterable<Uint8Array>;
  /** What the operator should know about the backup. */
  readonly notes: readonly string[];
}

const refuse = (text: string) => new TgError('BAD_CONFIG', `--before: ${text}`);
const timeText = (unixMs: number) => new Date(unixMs).toISOString();

/**
 * Parses --before. A time must include its zone, because a guess could be hours off. Throws TgError
 * BAD_CONFIG if the value is invalid.
 */
export function parseBefore(given = ''): Before {
  const text = given.trim().toUpperCase().replace(' ', 'T');
  if (/^[1-9]\d{0,14}$/.test(text)) return { by: 'index', value: Number(text) };
  const time = text.replace(/(T\d\d:\d\d)(?!:)/, '$1:00').replace(/ ?([+-]\d\d):?(\d\d)$/, '$1:$2');
  const isTime = z.iso.datetime({ offset: true }).safeParse(time).success;
  if (isTime) return { by: 'unixMs', value: Date.parse(time) };
  throw refuse('specify an entry index, or a time with a time zone, such as 2026-01-31T14:05:00Z');
}

/**
 * Replays the log up to the given point, and encodes that state as a backup. Throws TgError
 * BAD_CONFIG if the directory doesn't cover that point, or EntryError if an entry fails.
 */
export async function extractBackup(
  history: History,
  { by, value }: Before,
  host: ScriptHost,
): Promise<Extracted> {
  const spans = await history.undo.list();
  // Replaced data can only be extracted whole, by specifying the index right after its last entry.
  const span =
    spans.find(
      ({ replaced, through }) => replaced && by === 'index' && value === through.index + 1,
    ) ??
    spans.find(
      ({ replaced, from, through }) => !replaced && from[by] < value && value <= through[by],
    );
  const replay = await (span === undefined ? openCurrent(history) : openKept(history, span));
  const { machine, commit } = replay;
  const base = momentOf(machine);
  if (base[by] >= value) throw refuse(describeReach(spans, base));
  let { term } = replay;
  let isReached = false;
  for await (const { entry, unixMs } of replay.entries) {
    if (entry.index <= base.index) continue;
    isReached = (by === 'index' ? entry.index : (unixMs ?? 0)) >= value;
    if (isReached) break;
    applyEntry(machine, entry, host);
    term = entry.term;
  }
  const { index, unixMs } = momentOf(machine);
  const end = `entry ${index} (${timeText(unixMs)})`;
  if (!isReached && (by !== 'index' || value > index + 1)) {
    throw refuse(
      `this node's log ends with ${end}, and other nodes may have later entries. To extract ` +
        `the whole log, use --before ${index + 1}`,
    );
  }
  if (!machine.settingsInitialised) throw refuse('the cluster did not exist yet at that point');
  const notes = [`The backup has ${machine.keyspace.size} keys, and ends with ${end}`];
  if (index > commit) {
    notes.push(
      `It includes entries ${commit + 1} and later, which this node did not know to be ` +
        'committed. Those writes may have been acknowledged, or they may have failed',
    );
  }
  if (span?.replaced)
    notes.push(
      `It contains the ${span.replaced} data, which a snapshot from the leader later replaced`,
    );
  const warning = outWarning(machine, history);
  if (warning !== null) notes.push(warning);
  let bytes = 0;
  for await (const chunk of chunksOf(machine)) bytes += chunk.length;
  const { node, clusterId } = history;
  const head = { index, term, clusterId, node, version, takenAtMs: unixMs, bytes };
  return { notes, pieces: encodeBackup(head, chunksOf(machine)) };
}

function momentOf({ appliedIndex, keyspace }: StateMachine): LogMoment {
  return { index: appliedIndex, unixMs: Math.floor(keyspace.unixMs) };
}

/** Explains which earlier states this node can still extract. */
function describeReach(spans: readonly UndoSpan[], base: LogMoment): string {
  const after = ({ index, unixMs }: LogMoment) =>
    index === 0 ? 'from the beginning' : `from ${index + 1} (after ${timeText(unixMs)})`;
  const kept = spans.map(({ from, through, replaced }) =>
    replaced
      ? `before ${through.index + 1} (its ${replaced} data)`
      : `${after(from)} to ${through.index} (${timeText(through.unixMs)})`,
  );
  const ranges = [...kept, `${after(base)} on`].join(', and ');
  return (
    `the log no longer goes back that far. This node can extract its data ${ranges}. ` +
    'Try another node'
  );
}

async function* chunksOf(machine: StateMachine): AsyncGenerator<Uint8Array> {
  const view = machine.openSnapshot();
  try {
    for (let chunk = view.next(); chunk !== null; chunk = view.next()) yield chunk;
  } finally {
    view.close();
  }
}
