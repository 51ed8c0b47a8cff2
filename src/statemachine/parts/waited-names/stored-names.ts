/**
 * Stores the names of the keys that clients have blocked on in snapshots, and restores them. The
 * names are written oldest first, each after its length and a space, as in `4 jobs6 emails`.
 */

import { latin1Bytes } from '../../bytes/latin1.js';
import type { ProtectedNames } from '../../keyspace/eviction/protected-names.js';
import { corrupt } from '../../keyspace/snapshots/snapshot-format.js';
import type { PartHost, StoredPart } from '../part.js';
import { ChunkedText, tableView } from '../text-chunks.js';

const chunkKind = 102;

export const storedNames: StoredPart<ProtectedNames> = {
  name: 'waited-for',
  chunkKind,
  openView: ({ allWaitedFor }) => {
    const texts = allWaitedFor.map((name) => `${name.length} ${name}`);
    return tableView(chunkKind, texts.length, texts);
  },
  restorer: () => new NamesRestorer(),
  fingerprint: ({ waitedForCount }) => waitedForCount,
};

class NamesRestorer extends ChunkedText {
  constructor() {
    super(chunkKind);
  }

  finish(count: string | null, { keyspace }: PartHost): ProtectedNames {
    const { text } = this;
    const { names } = keyspace;
    for (let at = 0; at < text.length; ) {
      const start = text.indexOf(' ', at) + 1;
      const end = start + Number(text.slice(at, start));
      if (start === 0 || !(end <= text.length)) throw corrupt('name of a key');
      names.addWaitedFor(latin1Bytes(text.slice(start, end)));
      at = end;
    }
    if (names.allWaitedFor.length !== Number(count ?? 0)) throw corrupt('number of names');
    return names;
  }
}
