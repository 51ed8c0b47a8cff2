/** One chart: its newest value, its lines, and the elections in its period. */
import { clock, clockMinutes } from '../../data/format.js';
import type { ChartKind, Line } from './kinds.js';
import { Plot } from './plot.js';

export interface Election {
  /** Unix ms. */
  readonly at: number;
  readonly leader: string;
}

export interface ChartProps {
  readonly kind: ChartKind;
  readonly times: readonly number[];
  readonly elections: readonly Election[];
  /** Whether elections are labelled with the new leader. One chart on a page is enough. */
  readonly isNaming: boolean;
  /** The period as text, for example "last hour". */
  readonly span: string;
  /** The row under the pointer. Null if there is none, and the newest row is shown. */
  readonly row: number | null;
  readonly onPoint: (row: number | null) => void;
}

/** Rare events do not have a value in each row. At most this many rows are searched for one. */
const rowsBack = 6;

function newestRow({ figure }: ChartKind, rows: number): number {
  for (let row = rows - 1; row >= Math.max(0, rows - rowsBack); row--) {
    if (figure(row) !== null) return row;
  }
  return rows - 1;
}

/** Describes a line for screen readers. */
function inWords({ text }: ChartKind, { name, values }: Line): string {
  const known = values.filter((value) => value !== null);
  if (known.length === 0) return `${name}: no data`;
  return `${name}: ${text(Math.min(...known))} to ${text(Math.max(...known))}`;
}

/** While the pointer is at a row, its values replace the names, so that nothing moves. */
function Legend({ kind, row }: { kind: ChartKind; row: number | null }) {
  const { lines, text } = kind;
  if (lines.length < 2) return null;
  return (
    <span class="legend">
      {lines.map(({ name, look, values }) => {
        const value = row === null ? null : (values[row] ?? null);
        return (
          <span key={name} class={look === 'limit' ? 'text-bad' : undefined}>
            <svg viewBox="0 0 20 8" aria-hidden="true">
              <path class={look === 'limit' ? 'limit-key' : look} d="M0 4H20" />
            </svg>
            {value === null ? name : text(value)}
          </span>
        );
      })}
    </span>
  );
}

/** Minimum space for a name, as a share of the width of the chart. */
const nameShare = 0.16;

/** Near the right edge, a name is on the left of its line. */
const isAtEdge = (share: number) => share > 1 - nameShare;

/** Returns the elections that have space for a name, with their position from 0 to 1. */
function named(elections: readonly (Election & { readonly share: number })[]) {
  let free = 0;
  return elections.filter(({ share }) => {
    const from = isAtEdge(share) ? share - nameShare : share;
    if (from < free) return false;
    free = from + nameShare;
    return true;
  });
}

const percent = (share: number) => `${Math.round(share * 1000) / 10}%`;

function Elections({ times, elections, isNaming }: ChartProps) {
  const [from = 0, to = 1] = [times[0], times.at(-1)];
  const placed = elections.map((each) => ({ ...each, share: (each.at - from) / (to - from) }));
  return (
    <svg class="events" aria-hidden="true">
      {placed.map(({ at, share }) => (
        <line key={at} x1={percent(share)} x2={percent(share)} y1="0" y2="100%" />
      ))}
      {isNaming &&
        named(placed).map(({ at, leader, share }) => {
          const [dx, anchor] = isAtEdge(share) ? [-6, 'end'] : [6, 'start'];
          return (
            <text key={at} x={percent(share)} y="10" dx={dx} text-anchor={anchor}>
              {leader} elected
            </text>
          );
        })}
    </svg>
  );
}

/** Number of intervals on the time axis, by the minutes that the chart shows. */
const timeParts: Readonly<Record<number, number>> = { 5: 5, 15: 3, 60: 4 };

function TimeAxis({ times }: { times: readonly number[] }) {
  const [from = 0, to = 0] = [times[0], times.at(-1)];
  const parts = timeParts[Math.round((to - from) / 60_000)] ?? 4;
  return (
    <div class="x" aria-hidden="true">
      {Array.from({ length: parts + 1 }, (_, nth) => (
        <span key={nth}>{clockMinutes(from + ((to - from) * nth) / parts)}</span>
      ))}
    </div>
  );
}

export function Chart(props: ChartProps) {
  const { kind, times, span, row, onPoint } = props;
  const { title, unit, lines, low, high, text } = kind;
  const figure = kind.figure(row ?? newestRow(kind, times.length)) ?? '–';
  const description = lines.map((line) => inWords(kind, line)).join('; ');
  return (
    <figure class="chart" aria-label={`${title}, ${span}: now ${figure} ${unit}. ${description}`}>
      <figcaption>
        <h2>{title}</h2>
        <Legend kind={kind} row={row} />
        <b>{figure}</b>
        <small>{row === null ? unit : `at ${clock(times[row]!)}`}</small>
      </figcaption>
      <div class="y" aria-hidden="true">
        {[high, (low + high) / 2, low].map((value) => (
          <span key={value}>{text(value)}</span>
        ))}
      </div>
      <Plot kind={kind} row={row} onPoint={onPoint} />
      <Elections {...props} />
      <TimeAxis times={times} />
    </figure>
  );
}
