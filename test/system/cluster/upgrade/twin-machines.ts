/** Applies the same entries to this build's state machine and to the last release's. */

import { pathToFileURL } from 'node:url';
import { expect } from 'vitest';
import { compiled } from '../../../harness/processes/shared/compiled.js';
import { recordCounts } from '../../../statemachine/counts.js';
import { digestOf, machineOf } from './released-machine.js';
import { releaseFolder } from './releases.js';

/** Returns a function that applies an entry, and returns all that can be observed about it. */
async function observe(directory: string) {
  const machine = await machineOf(directory);
  const file = pathToFileURL(`${directory}/dist/src/resp/reply-buffer.js`).href;
  const replies = new (await import(file)).ReplyBuffer();
  let counts: number[][] = [];
  recordCounts(machine.keyspace, (each) => counts.push(each));
  const apply = (entry: Uint8Array | null) => {
    counts = [];
    const index = machine.appliedIndex + 1;
    if (entry === null) machine.skipEntry(index);
    else {
      for (let left = machine.beginEntry(index, entry); left > 0; left--)
        machine.applyNext(replies);
      machine.endEntry();
    }
    return { reply: (replies.take()?.toString('latin1') ?? '') as string, counts };
  };
  return { machine, apply };
}

export async function twinMachines() {
  const ours = await observe(compiled('..'));
  const released = await observe(releaseFolder());
  return {
    /** Fails unless both builds reply and count the same. Returns the replies in RESP2. */
    apply(entry: Uint8Array | null, what: string): string {
      const result = ours.apply(entry);
      expect(result, what).toEqual(released.apply(entry));
      return result.reply;
    },
    /** Fails unless every byte of the state is the same, including the nodes of trees. */
    compareStates(what: string): void {
      expect(digestOf(ours.machine), what).toBe(digestOf(released.machine));
    },
  };
}
