/**
 * Stores the table of handed-out elements in snapshots, and restores it. Each entry is a line of
 * the form `wait database undo due length owner`, followed by its reply, which has that length.
 */

import { mix } from '../../bytes/fingerprints.js';
import { corrupt } from '../../keyspace/snapshots/snapshot-format.js';
import type { Undo } from '../../specs/command-spec.js';
import type { StoredPart } from '../part.js';
import { ChunkedText, tableView } from '../text-chunks.js';
import { type Handed, HandedOut } from './handed-out.js';

const chunkKind = 101;

export const storedHandedOut: StoredPart<HandedOut> = {
  name: 'handed-out',
  chunkKind,
  openView: ({ all }) => tableView(chunkKind, all.length, textsOf(all)),
  restorer: () => new HandedOutRestorer(),
  fingerprint: ({ count, bytes }) => mix(count, bytes),
};

function* textsOf(entries: readonly Handed[]): Generator<string> {
  for (const { owner, wait, database, undo, due, answer } of entries) {
    yield `${wait} ${database} ${undo ?? '-'} ${due} ${answer.length} ${owner}\n${answer}`;
  }
}

class HandedOutRestorer extends ChunkedText {
  constructor() {
    super(chunkKind);
  }

  finish(count: string | null): HandedOut {
    const { text } = this;
    const handedOut = new HandedOut();
    for (let at = 0; at < text.length; ) {
      const lineEnd = text.indexOf('\n', at);
      const [wait, database, undo, due, length, ...owner] = text.slice(at, lineEnd).split(' ');
      const start = lineEnd + 1;
      at = start + Number(length);
      handedOut.add({
        owner: owner.join(' '),
        wait: Number(wait),
        database: Number(database),
        undo: undo === '-' ? null : (undo as Undo),
        due: Number(due),
        answer: text.slice(start, at),
      });
    }
    if (handedOut.count !== Number(count ?? 0)) throw corrupt('number of handed-out elements');
    return handedOut;
  }
}
