/** The reports of LATENCY DOCTOR and LATENCY GRAPH about the recorded events. */
import type { LatencyEvent, LatencySample } from '../metrics/latency-events.js';

const monitorIsOff =
  'Latency monitoring is off. To record commands that take 100 ms or more on this node, run ' +
  'CONFIG SET latency-monitor-threshold 100.\n';
const nothingSeen = 'No command on this node has reached latency-monitor-threshold.\n';
const advice =
  '\nRun SLOWLOG GET to identify these commands. Every node applies every write, so a slow write ' +
  'or script delays the whole cluster.\n' +
  "These times don't include waiting for the disk or for other nodes. To check those, run " +
  "'tgcache-node cluster status'.\n";

export function latencyDiagnosis(
  events: ReadonlyMap<string, LatencyEvent>,
  isOff: boolean,
): string {
  if (isOff && events.size === 0) return monitorIsOff;
  if (events.size === 0) return nothingSeen;
  const lines = [...events].map(([name, event]) => `- ${name}: ${summary(event)}\n`);
  return `Slow events on this node:\n${lines.join('')}${advice}`;
}

function summary({ samples, maxMs }: LatencyEvent): string {
  const averageMs = samples.reduce((sum, { ms }) => sum + ms, 0) / samples.length;
  const count = samples.length === 1 ? '1 recent sample' : `${samples.length} recent samples`;
  return `${count}, averaging ${Math.round(averageMs)} ms. The slowest so far took ${maxMs} ms.`;
}

const rows = 4;
/** The characters for the top of a column, from the lowest to the highest within a row. */
const marks = '_o#';
const steps = rows * marks.length;

/** Draws one column per sample, with its age below. */
export function latencyGraph(name: string, event: LatencyEvent, nowSeconds: number): string {
  const times = event.samples.map(({ ms }) => ms);
  const high = Math.max(...times);
  const low = Math.min(...times);
  const head = `${name} - high ${high} ms, low ${low} ms (all time high ${event.maxMs} ms)\n`;
  const heights = times.map((ms) =>
    high === low ? steps - 1 : Math.min(steps - 1, Math.floor(((ms - low) * steps) / (high - low))),
  );
  const lines = Array.from({ length: rows }, (_, row) => drawRow(heights, rows - 1 - row));
  const labels = drawLabels(event.samples, nowSeconds);
  return `${head}${'-'.repeat(80)}\n${[...lines, '', ...labels].join('\n')}\n`;
}

function drawRow(heights: readonly number[], fromBottom: number): string {
  return heights
    .map((height) => {
      const within = height - fromBottom * marks.length;
      if (within < 0) return ' ';
      return marks[within] ?? '|';
    })
    .join('');
}

function drawLabels(samples: readonly LatencySample[], nowSeconds: number): string[] {
  const labels = samples.map(({ atSeconds }) => age(nowSeconds - atSeconds));
  const longest = Math.max(...labels.map((label) => label.length));
  return Array.from({ length: longest }, (_, line) =>
    labels.map((label) => label[line] ?? ' ').join(''),
  );
}

function age(seconds: number): string {
  if (seconds < 60) return `${seconds}s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)}m`;
  if (seconds < 86_400) return `${Math.floor(seconds / 3600)}h`;
  return `${Math.floor(seconds / 86_400)}d`;
}
