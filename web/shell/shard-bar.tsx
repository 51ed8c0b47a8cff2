/** A line above each page that says which shards it covers, and switches between them. */
import { useEffect } from 'preact/hooks';
import { chosenShard } from '../data/chosen-shard.js';
import { usePolled } from '../data/poll.js';
import { usePlace } from '../data/route.js';
import { isPageHidden } from '../data/session.js';
import { chooseShard, loadShardNames, reasonIn, shardNames, shardsText } from '../data/shards.js';
import { useStore } from '../data/store.js';
import { Icon } from '../parts/icon.js';
import { MissingShards } from '../parts/missing-shards.js';

const everyMs = 5000;

/** The pages that visit all shards. */
const forAll: readonly string[] = ['keys', 'many', 'shards'];

export const showsOneShard = (page: string) => !forAll.includes(page);

function Switch({ page, chosen }: { page: string; chosen: string }) {
  const { all, own } = useStore(shardNames);
  // Not every page shows why it gets no data.
  const { refusal } = usePolled(chosen === own ? null : 'v1/cluster', everyMs);
  const isDown = refusal !== null && !refusal.startsWith('NOPERM User');
  return (
    <>
      <div class="shard-bar">
        <Icon name="shards" />
        <label for="shard">{page === 'commands' ? 'Run keyless commands on shard' : 'Shard'}</label>
        <select
          class="input"
          id="shard"
          value={chosen}
          onChange={({ currentTarget }) => chooseShard(currentTarget.value)}
        >
          {all.map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </div>
      <MissingShards
        what="data"
        missing={isDown ? [{ shard: chosen, why: reasonIn(refusal) }] : []}
      />
    </>
  );
}

export function ShardBar({ page }: { page: string }) {
  const { own, all } = useStore(shardNames);
  const chosen = useStore(chosenShard);
  // The history of a key comes from its owner.
  const isOfKey = usePlace().words.has('key') && page === 'changes';
  useEffect(() => {
    // The top line says so if no node responds.
    const load = () => isPageHidden() || loadShardNames().catch(() => {});
    const timer = setInterval(load, everyMs);
    return () => clearInterval(timer);
  }, []);
  if (chosen !== null)
    return showsOneShard(page) && !isOfKey && <Switch key={chosen} page={page} chosen={chosen} />;
  const others = all.filter((name) => name !== own);
  if (others.length === 0 || page === 'shards') return null;
  return (
    <p class="shard-bar">
      <Icon name="shards" />
      <span>
        <b>This console only covers shard {own}.</b> To see {shardsText(others)}, open the console
        on a node there, or share users between the shards.
      </span>
    </p>
  );
}
