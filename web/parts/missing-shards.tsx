/** Says which shards are not part of a result, and why. */
import { type MissingShard, shardsText } from '../data/shards.js';
import { Icon } from './icon.js';

interface Props {
  /** What is missing, such as "keys". */
  readonly what: string;
  readonly missing: readonly MissingShard[];
}

export function MissingShards({ what, missing }: Props) {
  if (missing.length === 0) return null;
  return (
    <p class="missing-shards" role="alert">
      <Icon name="warn" />
      <span>
        <b>
          Couldn't load {what} from {shardsText(missing.map(({ shard }) => shard))}.
        </b>{' '}
        {missing[0]!.why}
      </span>
    </p>
  );
}
