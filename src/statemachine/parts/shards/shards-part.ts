/**
 * Registers the shard's state as a part of the state machine, and stores it in snapshots as JSON.
 */
import { mix } from '../../bytes/fingerprints.js';
import { corrupt } from '../../keyspace/snapshots/snapshot-format.js';
import { jsonText } from '../links/stored-texts.js';
import type { Part, PartHost } from '../part.js';
import { ChunkedText, tableView } from '../text-chunks.js';
import { hashOfState } from './hash-of-state.js';
import { restored } from './repair.js';
import { shardCommands } from './shard-commands.js';
import { Shards } from './shards.js';

const chunkKind = 103;

class ShardsRestorer extends ChunkedText {
  finish(length: string | null, { keyspace }: PartHost): Shards {
    const { text } = this;
    if (text.length !== Number(length ?? 0)) throw corrupt('state of the shard');
    const shards = new Shards(keyspace);
    if (text === '') return shards;
    const { state, formerEpoch } = JSON.parse(text) as Pick<Shards, 'state' | 'formerEpoch'>;
    shards.formerEpoch = formerEpoch;
    shards.use(state);
    return shards;
  }
}

export const shardsPart: Part<Shards> = {
  commands: shardCommands,
  create: ({ keyspace }) => new Shards(keyspace),
  stored: {
    name: 'shard-state',
    chunkKind,
    openView({ state, formerEpoch }) {
      // A cluster that has never been a shard has no state and a `formerEpoch` of 1, and stores
      // nothing.
      const text = state === null && formerEpoch === 1 ? '' : jsonText({ state, formerEpoch });
      return tableView(chunkKind, text.length, [text]);
    },
    restorer: () => new ShardsRestorer(chunkKind),
    fingerprint: ({ state, formerEpoch }) => mix(formerEpoch, state ? hashOfState(state) : 0),
  },
  beginLog(shards) {
    if (shards.state !== null) shards.use(restored(shards.state, shards.facts));
  },
};
