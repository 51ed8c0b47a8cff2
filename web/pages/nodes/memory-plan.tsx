/** How each node divides its memory, and what does not fit. */
import type { NodeRow } from '../../../src/features/inspection/shapes/nodes.js';
import { size } from '../../data/format.js';

function NodePlan({ id, says }: NodeRow) {
  if (!says?.memory) return null;
  const { limitBytes, shares, warning } = says.memory;
  const parts = Object.entries(shares).filter(([, bytes]) => bytes > 0);
  return (
    <li>
      <b>{id}</b>
      <div>
        {size(says.residentBytes)} of {size(limitBytes)}
        <p>Budget: {parts.map(([name, bytes]) => `${name} ${size(bytes)}`).join(' · ')}</p>
        {warning !== null && (
          <p>
            <b>Warning:</b> {warning}.
          </p>
        )}
      </div>
    </li>
  );
}

export function MemoryPlan({ nodes }: { readonly nodes: readonly NodeRow[] }) {
  if (!nodes.some(({ says }) => says?.memory)) return null;
  return (
    <section class="panel" aria-labelledby="memory-plan">
      <header>
        <h2 id="memory-plan">Memory budget</h2>
      </header>
      <ul class="budgets">
        {nodes.map((node) => (
          <NodePlan key={node.id} {...node} />
        ))}
      </ul>
    </section>
  );
}
