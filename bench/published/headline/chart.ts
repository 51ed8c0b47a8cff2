/**
 * Draws the acknowledged writes of a failover as SVG. It has no background, and its colours have
 * enough contrast on white and on black.
 */
import { escapeXml } from '../../lib/results/report.js';
import { beforeMs, writesPerSecond } from './failovers.js';
import { type Failover, type Headline, lostIn, systemNames } from './results.js';

const colours = { text: '#767e88', kept: '#2f81f7', lost: '#e8590c' } as const;
const barMs = 100;
const plot = { left: 50, width: 690, height: 80, top: 84, distance: 132 } as const;
/** The rate at the top of a panel. A bar above it is cut off. */
const rateMax = writesPerSecond * 1.25;
const width = plot.left + plot.width + 20;

const rounded = (value: number) => Number(value.toFixed(1));

function text(x: number, y: number, words: string, more = ''): string {
  return `<text x="${rounded(x)}" y="${rounded(y)}"${more}>${escapeXml(words)}</text>`;
}

function box(x: number, y: number, across: number, height: number, colour: string): string {
  const size = `width="${rounded(across)}" height="${rounded(height)}"`;
  return `<rect x="${rounded(x)}" y="${rounded(y)}" ${size} fill="${colour}"/>`;
}

function panel(name: string, run: Failover, top: number, xOf: (ms: number) => number): string[] {
  const bottom = top + plot.height;
  const heightOf = (rate: number) => (Math.min(rate, rateMax) / rateMax) * plot.height;
  const parts: string[] = [];
  for (let ms = -beforeMs; ms + barMs <= run.endMs; ms += barMs) {
    const writes = run.writes.filter(({ atMs }) => atMs >= ms && atMs < ms + barMs);
    if (writes.length === 0) continue;
    const all = heightOf((writes.length * 1000) / barMs);
    const lost = (all * writes.filter(({ isLost }) => isLost).length) / writes.length;
    const across = xOf(ms + barMs) - xOf(ms) - 1;
    if (lost < all) parts.push(box(xOf(ms), bottom - all + lost, across, all - lost, colours.kept));
    if (lost > 0) parts.push(box(xOf(ms), bottom - all, across, lost, colours.lost));
  }
  const title = `${name}: ${lostIn(run).toLocaleString('en')} acknowledged writes lost`;
  const label = (rate: number) =>
    text(plot.left - 6, bottom - heightOf(rate) + 4, String(rate), ' text-anchor="end"');
  return [
    text(plot.left, top - 8, title, ' font-size="16" font-weight="bold"'),
    ...[0, writesPerSecond].map(label),
    ...parts,
    box(plot.left, bottom, plot.width, 1, colours.text),
    box(xOf(0) - 1, top, 1.5, plot.height + 6, colours.text),
  ];
}

/** Returns the round in which Redis lost the median number of writes. */
export function shownRound({ failovers }: Headline): number {
  const order = [...failovers.cut.sentinel!.entries()].sort((a, b) => lostIn(a[1]) - lostIn(b[1]));
  return order[Math.floor(order.length / 2)]![0];
}

export function failoverChart(headline: Headline): string {
  const systems = ['tgcache', 'sentinel'] as const;
  const runs = systems.map((system) => headline.failovers.cut[system]![shownRound(headline)]!);
  const endMs = Math.max(...runs.map((run) => run.endMs));
  const xOf = (ms: number) => plot.left + ((ms + beforeMs) / (endMs + beforeMs)) * plot.width;
  const axisY = plot.top + plot.distance + plot.height + 20;
  const seconds = Array.from({ length: Math.floor(endMs / 1000) + 2 }, (_, at) => at - 1);
  const title = 'Acknowledged writes per second when the leader is cut off from the other servers';
  const legend = (x: number, colour: string, words: string) =>
    box(x, 34, 12, 12, colour) + text(x + 18, 45, words);
  const height = axisY + 34;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" ` +
      `height="${height}" font-family="sans-serif" font-size="14" fill="${colours.text}">`,
    `<title>${title}</title>`,
    text(plot.left, 20, title, ' font-size="15"'),
    legend(plot.left, colours.kept, 'kept'),
    legend(plot.left + 70, colours.lost, 'lost: missing at the new leader'),
    ...runs.flatMap((run, at) =>
      panel(systemNames[systems[at]!], run, plot.top + at * plot.distance, xOf),
    ),
    ...seconds.map((each) =>
      text(xOf(each * 1000), axisY, each === 0 ? 'cut' : `${each} s`, ' text-anchor="middle"'),
    ),
    text(plot.left, axisY + 26, `${headline.date}; ${headline.machine}`, ' font-size="12"'),
    '</svg>\n',
  ].join('\n');
}
