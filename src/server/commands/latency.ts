/** LATENCY, which reports recorded latency events and the durations of commands. */

import type { Clock } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import { fieldsOf, mapOf, writeValue } from '../../resp/reply-fields.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { fullName } from '../../statemachine/api/specs.js';
import { type CommandTable, subcommandsOf } from '../command-table.js';
import type { LiveSettings } from '../live-settings.js';
import { container, type LocalSpec, local } from '../local-spec.js';
import type { LatencyEvents } from '../metrics/latency-events.js';
import type { UsageMeter } from '../metrics/usage.js';
import { latencyDiagnosis, latencyGraph } from './latency-report.js';

export interface LatencyCommandParts {
  readonly clock: Clock;
  readonly table: CommandTable;
  readonly live: LiveSettings;
  readonly usage: UsageMeter;
  readonly latency: LatencyEvents;
}

const shared = {
  group: 'server',
  acl: ['admin', 'slow', 'dangerous'],
  flags: ['admin', 'noscript', 'loading', 'stale'],
  since: '2.8.13',
} as const;

export function latencyCommands(parts: LatencyCommandParts): LocalSpec[] {
  const { latency } = parts;
  return [
    container('latency', { ...shared, summary: 'Reports on slow events at this node.' }, [
      local(
        'latest',
        2,
        { ...shared, summary: "Shows each event's newest and worst latency, in milliseconds." },
        (_client, _args, reply) => latest(parts, reply),
      ),
      local(
        'history',
        3,
        {
          ...shared,
          summary:
            'Lists when an event was slow, in Unix seconds, and how many milliseconds it took.',
          syntax: 'event',
        },
        (_client, args, reply) => history(parts, args, reply),
      ),
      local(
        'reset',
        -2,
        {
          ...shared,
          summary: 'Discards the latency samples of the given events, or of all events.',
          syntax: '[event [event ...]]',
        },
        (_client, args, reply) => reset(parts, args, reply),
      ),
      local(
        'doctor',
        2,
        { ...shared, summary: 'Summarizes slow events, and suggests what to check.' },
        (_client, _args, reply) => {
          const isOff = parts.live.latencyThresholdMs === 0;
          reply.verbatim('txt', latencyDiagnosis(latency.all, isOff));
        },
      ),
      local(
        'graph',
        3,
        {
          ...shared,
          summary: "Draws an event's recent latencies as a text chart.",
          syntax: 'event',
        },
        (_client, args, reply) => graph(parts, args, reply),
      ),
      local(
        'histogram',
        -2,
        {
          ...shared,
          since: '7.0.0',
          complexity: 'O(N) where N is the number of commands',
          summary: "Returns a cumulative histogram of each command's latency, in microseconds.",
          syntax: '[command [command ...]]',
        },
        (_client, args, reply) => histogram(parts, args, reply),
      ),
    ]),
  ];
}

function latest({ latency }: LatencyCommandParts, reply: ReplySink): void {
  const rows = [...latency.all].map(([name, { samples, maxMs }]) => {
    const { atSeconds, ms } = samples.at(-1)!;
    return [name, atSeconds, ms, maxMs];
  });
  writeValue(reply, rows);
}

function history({ latency }: LatencyCommandParts, args: Args, reply: ReplySink): void {
  const samples = latency.all.get(args.text(2))?.samples ?? [];
  writeValue(
    reply,
    samples.map(({ atSeconds, ms }) => [atSeconds, ms]),
  );
}

function reset({ latency }: LatencyCommandParts, args: Args, reply: ReplySink): void {
  if (args.count === 2) return reply.integer(latency.resetAll());
  let count = 0;
  for (let at = 2; at < args.count; at++) if (latency.reset(args.text(at))) count++;
  reply.integer(count);
}

function graph({ latency, clock }: LatencyCommandParts, args: Args, reply: ReplySink): void {
  const name = args.text(2);
  const event = latency.all.get(name);
  if (event === undefined) return reply.error(`ERR No samples available for event '${name}'`);
  reply.verbatim('txt', latencyGraph(name, event, Math.floor(clock.wallMs() / 1000)));
}

/**
 * Implements LATENCY HISTOGRAM. As in Redis, commands without measurements and unknown names are
 * left out.
 */
function histogram(parts: LatencyCommandParts, args: Args, reply: ReplySink): void {
  const { usage } = parts;
  const wanted = wantedSpecs(parts, args);
  const shown = [...usage.all].filter(
    ([name, { histogram: times }]) => times !== null && (wanted === null || wanted.has(name)),
  );
  const rows = shown.map(([name, { calls, histogram: times }]) => {
    // For short, frequent commands, only a sample of the calls is timed. Scale the counts to all
    // calls, assuming that the others had the same distribution.
    const callsOf = (count: number) => Math.round((count / times!.total) * calls);
    const buckets = times!.cumulative().map(([us, count]) => [us, callsOf(count)] as const);
    return [name, fieldsOf({ calls, histogram_usec: mapOf(buckets) })] as const;
  });
  writeValue(reply, mapOf(rows));
}

/**
 * Returns the full names of the requested commands, including subcommands; null for all commands.
 */
function wantedSpecs(parts: LatencyCommandParts, args: Args): ReadonlySet<string> | null {
  if (args.count === 2) return null;
  const names = new Set<string>();
  for (let at = 2; at < args.count; at++) {
    const spec = parts.table.named(args.text(at));
    if (spec !== null) for (const each of [spec, ...subcommandsOf(spec)]) names.add(fullName(each));
  }
  return names;
}
