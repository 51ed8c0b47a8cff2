/** Settings that may not do what an operator expects. Nothing is shown if there are none. */
import type { ClusterNodes } from '../../../src/features/inspection/shapes/nodes.js';

export function Notices({ cluster: { notices = [] } }: { readonly cluster: ClusterNodes }) {
  if (notices.length === 0) return null;
  return (
    <section class="panel" aria-labelledby="notices">
      <header>
        <h2 id="notices">Notices</h2>
      </header>
      <div class="in">
        {notices.map(({ nodes, cause, remedy }) => (
          <p key={cause}>
            <b>{nodes.join(', ') || 'Cluster'}:</b> {cause} {remedy}
          </p>
        ))}
      </div>
    </section>
  );
}
