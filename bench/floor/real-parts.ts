/** Parts of a node in the place of the bare ones, which shows what each of them costs. */
import type { Message } from '../../src/raft/messages.js';
import type { Configuration, Entry } from '../../src/raft/types.js';
import { nullSink } from '../../src/resp/reply-sink.js';
import { RequestParser } from '../../src/resp/request-parser.js';
import { specByName } from '../../src/statemachine/api/commands.js';
import { BatchWriter } from '../../src/statemachine/api/entries.js';
import { StateMachine } from '../../src/statemachine/state-machine.js';
import { DataDirectory } from '../../src/storage/data-directory.js';
import type { Layout } from '../../src/storage/layout.js';
import { type Commands, headBytes, type Log } from './bare-parts.js';

/** The parser, the format of entries and the state machine. */
export function realCommands(): Commands {
  const { opcode } = specByName('set')!;
  const batch = new BatchWriter();
  const machine = new StateMachine();
  return {
    parser() {
      const parser = new RequestParser();
      return (bytes) => {
        const before = batch.commandCount;
        parser.feed(bytes);
        while (parser.next()) batch.append(opcode, parser.args);
        parser.keep();
        return batch.commandCount - before;
      };
    },
    takeEntry() {
      const { buffer, byteOffset, length } = batch.finish(Date.now(), 0);
      batch.begin();
      return Buffer.from(buffer, byteOffset - headBytes, headBytes + length);
    },
    apply(entry) {
      const count = machine.beginEntry(machine.appliedIndex + 1, entry.subarray(headBytes));
      for (let nth = 0; nth < count; nth++) machine.applyNext(nullSink);
      machine.endEntry();
    },
  };
}

/** The log is compacted after this growth, as if a snapshot had been written. */
const compactedBytes = 64 * 2 ** 20;
const configuration: Configuration = { members: [], voters: [], outgoing: [], learners: [] };
/** The store only asks whether a message waits for a write. */
const answers = [{} as Message];

/** With `files` this is the journal alone. With `leveldb` its entries move on to LevelDB. */
export async function realLog(layout: Layout): Promise<Log> {
  const directory = await DataDirectory.open('data', { nodeId: 'n', durability: 'fsync', layout });
  const store = directory.logStore(0);
  await store.load(0);
  let [lastIndex, logBytes] = [0, 0];
  const compact = (index: number) => {
    logBytes = 0;
    return store.compact(index, { lastIncludedIndex: index, lastIncludedTerm: 1, configuration });
  };
  return async (data, isFollower, done) => {
    const index = ++lastIndex;
    const entries: Entry[] = [{ term: 1, index, kind: 'command', data, configuration: null }];
    await store.write({
      seq: index,
      hardState: null,
      truncateFrom: null,
      entries,
      sync: true,
      appends: true,
      afterwards: isFollower ? answers : [],
    });
    done();
    logBytes += data.length;
    if (logBytes >= compactedBytes) await compact(index);
  };
}
