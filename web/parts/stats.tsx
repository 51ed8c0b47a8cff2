/** A row of labeled values. */
import type { ComponentChildren } from 'preact';
import type { Stat } from '../data/summary.js';

interface StatsProps {
  readonly stats: readonly Stat[];
  /** More values, each a `div` with a `dt` and a `dd`. */
  readonly children?: ComponentChildren;
}

export function Stats({ stats, children }: StatsProps) {
  return (
    <dl class="stats">
      {stats.map(
        ([label, value, note, tone]) =>
          value !== null && (
            <div key={label}>
              <dt>{label}</dt>
              <dd>
                <bdi class={tone && `text-${tone}`}>{value}</bdi>
                {note ? <small> {note}</small> : null}
              </dd>
            </div>
          ),
      )}
      {children}
    </dl>
  );
}
