/** The least that parses, stores and logs a SET. It trusts its input, and nothing can be read. */
import { constants, openSync, write, writeFileSync, writeSync } from 'node:fs';

/** An entry begins with its length and its checksum, and a bare command with two lengths. */
export const headBytes = 8;

export interface Commands {
  /** The result adds the commands of one client to the next entry, and returns their number. */
  parser(): (bytes: Buffer) => number;
  /** Returns the next entry, whose head is not written yet. */
  takeEntry(): Buffer;
  apply(entry: Buffer): void;
}

/** Calls `done` when the bytes are durable. */
export type Log = (bytes: Buffer, isFollower: boolean, done: () => void) => void;

const MiB = 2 ** 20;
const setBytes = '*3\r\n$3\r\nSET\r\n'.length;

export function bareCommands(): Commands {
  const forming = Buffer.allocUnsafe(64 * MiB);
  const table = Buffer.alloc(128 * MiB);
  let length = headBytes;
  let at = 0;
  const skipBulk = (data: Buffer) => {
    let bytes = 0;
    for (at++; at < data.length && data[at] !== 13; at++) bytes = bytes * 10 + data[at]! - 48;
    at += 2 + bytes + 2;
    return bytes;
  };
  const parser = () => {
    let rest: Buffer | null = null;
    return (bytes: Buffer) => {
      const data = rest === null ? bytes : Buffer.concat([rest, bytes]);
      for (let from = 0, count = 0; ; from = at, count++) {
        at = from + setBytes;
        const keyBytes = skipBulk(data);
        const keyEnd = at - 2;
        const valueBytes = skipBulk(data);
        if (at > data.length) {
          rest = from < data.length ? Buffer.from(data.subarray(from)) : null;
          return count;
        }
        forming.writeUInt32LE(keyBytes, length);
        forming.writeUInt32LE(valueBytes, length + 4);
        length += headBytes + data.copy(forming, length + headBytes, keyEnd - keyBytes, keyEnd);
        length += data.copy(forming, length, at - 2 - valueBytes, at - 2);
      }
    };
  };
  const takeEntry = () => {
    const entry = Buffer.from(forming.subarray(0, length));
    length = headBytes;
    return entry;
  };
  return { parser, takeEntry, apply: (entry) => store(entry, table) };
}

/** Each key costs one hash, one miss of the cache of the processor, and one copy. */
function store(entry: Buffer, table: Buffer): void {
  for (let at = headBytes; at < entry.length; ) {
    const keyEnd = at + headBytes + entry.readUInt32LE(at);
    const end = keyEnd + entry.readUInt32LE(at + 4);
    let hash = 0;
    for (let n = at + headBytes; n < keyEnd; n++) hash = Math.imul(hash ^ entry[n]!, 16_777_619);
    entry.copy(table, Math.min((hash >>> 12) * 128, table.length - end + at), at + headBytes, end);
    at = end;
  }
}

/** A ring in the working directory that overwrites its oldest entries. */
export function bareLog(): Log {
  const [size, blockBytes] = [64 * MiB, 4096];
  writeFileSync('journal', Buffer.alloc(size), { flush: true });
  const fd = openSync('journal', constants.O_RDWR | constants.O_DSYNC);
  let end = 0;
  return (bytes, isFollower, done) => {
    const at = end + bytes.length > size ? 0 : end;
    end = at + Math.ceil(bytes.length / blockBytes) * blockBytes;
    if (isFollower) {
      writeSync(fd, bytes, 0, bytes.length, at);
      return done();
    }
    write(fd, bytes, 0, bytes.length, at, (error) => {
      if (error !== null) throw error;
      done();
    });
  };
}
