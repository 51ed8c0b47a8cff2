/**
 * Registers the relayed prefixes' deadlines as a part of the state machine, and stores them in
 * snapshots as JSON.
 */
import { mix } from '../../bytes/fingerprints.js';
import type { Keyspace } from '../../keyspace/keyspace.js';
import { corrupt } from '../../keyspace/snapshots/snapshot-format.js';
import type { RelayDeadline } from '../../keyspace/state/relay-deadlines.js';
import type { DatabaseWatcher } from '../../specs/command-spec.js';
import type { Part, PartHost } from '../part.js';
import { ChunkedText, tableView } from '../text-chunks.js';
import { unproven } from './deadline-rules.js';
import { relayCommands, relayLapseSpec } from './relay-commands.js';

const chunkKind = 105;

class Relays implements DatabaseWatcher {
  constructor(readonly keyspace: Keyspace) {}

  /** Lets these prefixes miss until a new pass has been proven. */
  revoke(applies: (deadline: RelayDeadline) => boolean): void {
    const { relayed } = this.keyspace;
    relayed.use(relayed.all.map((each) => (applies(each) ? unproven(each) : each)));
  }

  /** A flush leaves no stale value behind, and later fills need the deadline as much as before. */
  flushed(): void {}

  /** The relay hasn't been invalidating the keys that a swap brings in. */
  swapped(one: number, other: number): void {
    if (one !== other) this.revoke(({ database }) => database === one || database === other);
  }

  // A swap that is rolled back still revokes the deadlines, on every node. That only costs misses.
  beginUndoable(): void {}
  keepChanges(): void {}
  undoChanges(): void {}
}

class RelaysRestorer extends ChunkedText {
  finish(length: string | null, { keyspace }: PartHost): Relays {
    const { text } = this;
    if (text.length !== Number(length ?? 0)) throw corrupt('deadlines of relayed prefixes');
    if (text !== '') keyspace.relayed.use(JSON.parse(text) as RelayDeadline[]);
    return new Relays(keyspace);
  }
}

export const relaysPart: Part<Relays> = {
  commands: [...relayCommands, relayLapseSpec],
  create: ({ keyspace }) => new Relays(keyspace),
  stored: {
    name: 'relay-deadlines',
    chunkKind,
    openView({ keyspace: { relayed } }) {
      const text = relayed.all.length === 0 ? '' : JSON.stringify(relayed.all);
      return tableView(chunkKind, text.length, [text]);
    },
    restorer: () => new RelaysRestorer(chunkKind),
    fingerprint({ keyspace: { relayed } }) {
      let hash = relayed.all.length;
      for (const { untilMs } of relayed.all) hash = mix(hash, untilMs);
      return hash;
    },
  },
  databaseWatcher: (relays) => relays,
  beginLog: (relays) => relays.revoke(() => true),
};
