/** The page Shards: who has which slots, how full each shard is, and what is being moved. */
import type {
  MoveStatus,
  ShardStatus,
  ShardsStatus,
} from '../../src/features/shards/shapes/shards.js';
import { count, moment, size } from '../data/format.js';
import { usePolled } from '../data/poll.js';
import { Bar } from '../parts/bar.js';
import { Empty } from '../parts/empty.js';
import { FoldingTable } from '../parts/folding-table.js';
import { Icon } from '../parts/icon.js';
import { PageSummary } from '../parts/page-summary.js';
import { NumberCell } from './queues/cells.js';
import { movesOf, slotCount, slotsText, summaryOf } from './shards/texts.js';

const everyMs = 2000;

const pills = {
  serves: ['ok', 'ok'],
  success: ['ok', 'ok'],
  running: ['wait', 'up'],
  cancelled: ['wait', 'warn'],
  removed: ['wait', 'warn'],
  restored: ['bad', 'warn'],
  silent: ['bad', 'warn'],
  failed: ['bad', 'warn'],
} as const;

function StateCell({ state }: { state: keyof typeof pills }) {
  const [style, icon] = pills[state];
  return (
    <td role="cell" class="c-state">
      <span class={`pill ${style}`}>
        <Icon name={icon} />
        {state}
      </span>
    </td>
  );
}

function ShareCell({ label, bytes, of }: { label: string; bytes: number; of: number }) {
  return (
    <NumberCell label={label}>
      {of > 0 ? `${size(bytes)} of ${size(of)}` : size(bytes)}
      {of > 0 && <Bar parts={[{ share: bytes / of, tone: 'accent' }]} />}
    </NumberCell>
  );
}

const shardColumns = [
  ['Shard'],
  ['State', 'w-state'],
  ['Ranges'],
  ['Slots', 'w-figure', 'num'],
  ['Keys', 'w-seen', 'num'],
  ['Memory', 'w-trend', 'num'],
] as const;

function ShardLine({
  shard: { name, slots, nodes, report, error, isRemoved },
}: {
  shard: ShardStatus;
}) {
  const connected = nodes.filter((node) => node.connected).length;
  const state = report?.isRestored ? 'restored' : isRemoved ? 'removed' : 'serves';
  return (
    <tr role="row">
      <td role="cell" class="c-key whole">
        {name}
        <span class="two">
          {error ?? `${nodes[0]!.address} leads, ${connected} of ${nodes.length} nodes connected`}
        </span>
      </td>
      <StateCell state={report === null ? 'silent' : state} />
      <td role="cell" class="c-group whole">
        {slotsText(slots)}
      </td>
      <NumberCell label="slots">{count(slotCount(slots))}</NumberCell>
      <NumberCell label="keys" isQuiet={report === null}>
        {report === null ? 'unknown' : count(report.keys)}
      </NumberCell>
      {report === null ? (
        <NumberCell label="memory" isQuiet>
          unknown
        </NumberCell>
      ) : (
        <ShareCell label="memory" bytes={report.usedBytes} of={report.maxmemory} />
      )}
    </tr>
  );
}

const moveColumns = [
  ['Move'],
  ['State', 'w-state'],
  ['Ranges'],
  ['Slots', 'w-figure', 'num'],
  ['Not moved', 'w-seen', 'num'],
  ['Copied', 'w-trend', 'num'],
] as const;

function MoveLine({ move }: { move: MoveStatus }) {
  return (
    <tr role="row">
      <td role="cell" class="c-key whole">
        {move.from} to {move.to}
        <span class="two">{move.message || moment(move.createdMs)}</span>
      </td>
      <StateCell state={move.state} />
      <td role="cell" class="c-group whole">
        {slotsText(move.slots)}
      </td>
      <NumberCell label="slots">{count(slotCount(move.slots))}</NumberCell>
      <NumberCell label="not moved" isQuiet={move.left.length === 0}>
        {count(slotCount(move.left))}
      </NumberCell>
      <ShareCell label="copied" bytes={move.copiedBytes} of={move.bytes} />
    </tr>
  );
}

export function Shards() {
  const { value: status, refusal } = usePolled<ShardsStatus>('v1/shards', everyMs);
  if (status === null) {
    return (
      <div class="page">
        <PageSummary title="Shards" isLoading={refusal === null} />
        {refusal !== null && (
          <Empty icon="warn" isBad title="Shards could not be loaded" more={refusal} />
        )}
      </div>
    );
  }
  const moves = movesOf(status);
  return (
    <div class="page">
      <PageSummary {...summaryOf(status)} />
      {status.shards.length > 0 && (
        <section class="panel" aria-labelledby="all-shards">
          <header>
            <h2 id="all-shards">Shards</h2>
          </header>
          <FoldingTable look="queue-table" columns={shardColumns}>
            {status.shards.map((shard) => (
              <ShardLine key={shard.id} shard={shard} />
            ))}
          </FoldingTable>
        </section>
      )}
      {moves.length > 0 && (
        <section class="panel" aria-labelledby="moves">
          <header>
            <h2 id="moves">Moves</h2>
            <p>running ones first, then the newest</p>
          </header>
          <FoldingTable look="queue-table" columns={moveColumns}>
            {moves.map((move) => (
              <MoveLine key={move.name} move={move} />
            ))}
          </FoldingTable>
        </section>
      )}
    </div>
  );
}
