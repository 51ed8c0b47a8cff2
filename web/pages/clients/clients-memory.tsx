/** The memory that the clients of each node may use, and the clients that hold most of it. */
import type { ClientsMemoryRow } from '../../../src/features/inspection/shapes/clients.js';
import { count, size } from '../../data/format.js';
import { linkTo } from '../../data/route.js';

const setting = 'maxmemory-clients';

function NodeMemory({ node, bytesMax, usedBytes, waiting, evicted, largest }: ClientsMemoryRow) {
  const notes = [
    ...(waiting === 0 ? [] : [`${count(waiting)} waiting for memory`]),
    ...(evicted === 0 ? [] : [`${count(evicted)} disconnected for being too slow`]),
  ];
  return (
    <li>
      <b>{node}</b>
      <div>
        {size(usedBytes)}
        {bytesMax === 0 ? ' (no limit)' : ` of ${size(bytesMax)}`}
        {largest.map(({ id, name, address, bytes }) => (
          <p key={id}>
            <bdi>{name || 'unnamed'}</bdi> ({address}): {size(bytes)}
          </p>
        ))}
      </div>
      <small>{notes.join(', ')}</small>
    </li>
  );
}

export function ClientsMemory({ nodes }: { readonly nodes: readonly ClientsMemoryRow[] }) {
  if (nodes.length === 0) return null;
  return (
    <section class="panel" aria-labelledby="memory">
      <header>
        <h2 id="memory">Client memory</h2>
        <a class="end" href={linkTo('commands', { line: `CONFIG GET ${setting}` })}>
          {setting}
        </a>
      </header>
      <ul class="budgets">
        {nodes.map((row) => (
          <NodeMemory key={row.node} {...row} />
        ))}
      </ul>
    </section>
  );
}
