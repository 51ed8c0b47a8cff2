/** The cells that the tables of queues and of consumer groups have in common. */
import type { ComponentChildren } from 'preact';
import type {
  QueueRow,
  QueueState,
  QueueTrend,
} from '../../../src/features/inspection/shapes/queues.js';
import { linkTo } from '../../data/route.js';
import { Icon } from '../../parts/icon.js';
import { KeyLink } from '../../parts/key-name.js';
import { changeText } from './texts.js';

export function KeyCell({ queue: { key, db } }: { queue: Pick<QueueRow, 'key' | 'db'> }) {
  return (
    <td role="cell" class="c-key">
      <KeyLink id={key} href={linkTo('keys', { key, db: db === 0 ? null : String(db) })} />
      {db !== 0 && <span class="two">database {db}</span>}
    </td>
  );
}

const pills: Readonly<Record<QueueState, readonly [style: string, icon: string, text: string]>> = {
  stuck: ['bad', 'warn', 'stuck'],
  grows: ['wait', 'up', 'growing'],
  ok: ['ok', 'ok', 'ok'],
};

/** `isOfGroup` is true in the row of a stream, which shows the state of its worst group. */
export function StateCell({ state, isOfGroup }: { state: QueueState; isOfGroup?: boolean }) {
  const [style, icon, text] = pills[state];
  return (
    <td role="cell" class="c-state">
      <span class={`pill ${style}`}>
        <Icon name={icon} />
        {isOfGroup && state !== 'ok' ? `group ${text}` : text}
      </span>
    </td>
  );
}

/** The size of the line in its own units. */
const [width, height] = [100, 20];

/** The line begins at 0, so that a long queue that hardly changes looks calm. */
export function TrendCell({ trend: { history, change, state } }: { trend: QueueTrend }) {
  const most = Math.max(1, ...history);
  const points = history.map((jobs, at) => {
    const x = (at / Math.max(1, history.length - 1)) * width;
    return `${x.toFixed(1)} ${(height - (jobs / most) * height).toFixed(1)}`;
  });
  return (
    <td role="cell" class="c-trend">
      <span class={`trend is-${state}`}>
        <svg viewBox={`0 0 ${width} ${height}`} preserveAspectRatio="none" aria-hidden="true">
          <path class="under" d={`M0 ${height}L${points.join('L')}V${height}Z`} />
          <path d={`M${points.join('L')}`} />
        </svg>
        <span class={change === 0 ? 'quiet-text' : undefined}>{changeText(change)}</span>
      </span>
    </td>
  );
}

interface NumberCellProps {
  /** Precedes the value on a narrow screen, which shows no heads of columns. */
  readonly label: string;
  /** True for a value that says nothing. A narrow screen leaves it out. */
  readonly isQuiet?: boolean;
  readonly children: ComponentChildren;
}

export function NumberCell({ label, isQuiet = false, children }: NumberCellProps) {
  return (
    <td role="cell" class={isQuiet ? 'num quiet-text c-nothing' : 'num'}>
      <span class="c-label quiet-text">{label} </span>
      {children}
    </td>
  );
}
