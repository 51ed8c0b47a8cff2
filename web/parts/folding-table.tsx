/**
 * A table whose rows become a few lines on a phone. All its parts and cells have explicit roles,
 * because another `display` removes the implicit ones.
 */
import type { HTMLAttributes } from 'preact';
import { useRef } from 'preact/hooks';
import type { KeyId } from '../data/bytes.js';
import { DistinctNames, useFittingChars } from './distinct-names.js';

/** With `sr`, the title is for screen readers only. `hint` is shown as a tooltip. */
export type Column = readonly [title: string, width?: string, look?: 'num' | 'sr', hint?: string];

export interface FoldingTableProps extends HTMLAttributes<HTMLTableSectionElement> {
  readonly look: string;
  readonly columns: readonly Column[];
  /** Title of the column by which the rows are sorted, largest values first. */
  readonly sortedBy?: string;
  /** The keys whose names are in the column `c-key`. */
  readonly keys?: readonly KeyId[];
}

/** All other properties, such as the rows, belong to the table body. */
export function FoldingTable({ look, columns, sortedBy, keys = [], ...rest }: FoldingTableProps) {
  const body = useRef<HTMLTableSectionElement>(null);
  const fits = useFittingChars(body, columns);
  return (
    <table class={`table folds ${look}`} role="table">
      <colgroup>
        {columns.map(([title, width]) => (
          <col key={title} class={width} />
        ))}
      </colgroup>
      <thead role="rowgroup">
        <tr role="row">
          {columns.map(([title, , style, hint]) => (
            <th
              key={title}
              role="columnheader"
              title={hint}
              class={style === 'num' ? style : undefined}
              aria-sort={title === sortedBy ? 'descending' : undefined}
            >
              {style === 'sr' ? <span class="sr">{title}</span> : title}
            </th>
          ))}
        </tr>
      </thead>
      <DistinctNames keys={keys} fits={keys.length === 0 ? null : fits}>
        <tbody role="rowgroup" ref={body} {...rest} />
      </DistinctNames>
    </table>
  );
}
