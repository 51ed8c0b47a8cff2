/** Formats the table of `cluster status`. */
import type { NodeStatus } from '../src/admin/client/status.js';
import { type Colour, type Columns, hasColours, layTable } from './table.js';

const columns: Columns<NodeStatus> = [
  ['node', (node) => node.node],
  ['role', ({ role, loading }) => (loading === null ? role : `loading ${Math.floor(loading)} %`)],
  ['term', (node) => count(node.term)],
  ['commit', (node) => count(node.commit)],
  ['applied', (node) => count(node.applied)],
  ['lag', (node) => count(node.lag)],
  ['keys', (node) => count(node.keys)],
  ['memory', (node) => bytes(node.memory)],
  ['clients', (node) => count(node.clients)],
  ['address', (node) => node.address || '-'],
  ['http', (node) => node.http ?? '-'],
  ['version', ({ version, term }) => version ?? (term === null ? '-' : 'unknown')],
];
/** These columns are aligned left, and numbers right. */
const leftColumns = ['node', 'role', 'address', 'http', 'version'];

function count(value: number | null): string {
  return value === null ? '-' : String(value);
}

function bytes(value: number | null): string {
  if (value === null) return '-';
  const units = ['B', 'K', 'M', 'G', 'T'];
  let unit = 0;
  let rest = value;
  for (; rest >= 1024 && unit < units.length - 1; unit++) rest /= 1024;
  return unit === 0 ? `${value}B` : `${rest.toFixed(1)}${units[unit]}`;
}

function colourOf({ role, loading }: NodeStatus): Colour | null {
  if (loading !== null) return 'yellow';
  if (role === 'leader') return 'green';
  if (role === 'follower' || role === 'learner' || role === 'spare') return null;
  return role === 'down' ? 'red' : 'yellow';
}

export function statusTable(nodes: readonly NodeStatus[], colours = hasColours()): string {
  // The order of `nodes` depends on which of them was asked first.
  // The locale `en-u-kn` compares numbers by value, so n2 comes before n10.
  const rows = [...nodes].sort((one, other) => one.node.localeCompare(other.node, 'en-u-kn'));
  const warnings = rows.flatMap(({ memoryWarning: text }) => (text ? [`Warning: ${text}.`] : []));
  return [layTable(columns, rows, leftColumns, colourOf, colours), ...warnings].join('\n');
}
