/** Findings, one per row, each with its remedy. Shows nothing if there are none. */
import type { FindingRow } from '../data/summary.js';
import { FoldingTable } from './folding-table.js';
import { Icon } from './icon.js';

const pills = {
  critical: ['bad', 'warn'],
  warning: ['wait', 'warn'],
  unknown: ['unknown', 'not-known'],
  info: ['', 'info'],
} as const;

const columns = [['Severity', 'w-severity'], ['Finding'], ['What to do']] as const;

export function Findings({ rows }: { rows: readonly FindingRow[] }) {
  if (rows.length === 0) return null;
  return (
    <section class="panel" aria-label="Findings">
      <FoldingTable look="findings" columns={columns}>
        {rows.map(({ level, cause, remedy }, at) => (
          <tr role="row" key={at}>
            <td role="cell">
              <span class={`pill ${pills[level][0]}`}>
                <Icon name={pills[level][1]} />
                {level}
              </span>
            </td>
            <td role="cell">{cause}</td>
            <td role="cell">{remedy}</td>
          </tr>
        ))}
      </FoldingTable>
    </section>
  );
}
