/**
 * A node uses the memory of its entries again, but only after megabytes of later ones. Once this
 * file is imported, each entry is overwritten as soon as it is applied, so that whatever keeps a
 * view of it fails.
 */
import { StateMachine } from '../../src/statemachine/state-machine.js';

/** A copy of larger entries would change what tests of memory and of long values see. */
const copiedBytesMax = 64 * 1024;
const { prototype } = StateMachine;
const { beginEntry, endEntry } = prototype;
const copies = new WeakMap<StateMachine, Uint8Array | null>();

prototype.beginEntry = function (index, data) {
  // As at a follower it is a Buffer, whose slice() makes no copy.
  const copy = data.length > copiedBytesMax ? null : Buffer.from(data);
  copies.set(this, copy);
  return beginEntry.call(this, index, copy ?? data);
};

prototype.endEntry = function () {
  endEntry.call(this);
  copies.get(this)?.fill(0xdb);
};
