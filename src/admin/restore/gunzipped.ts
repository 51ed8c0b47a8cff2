/** Reads a backup that may have been compressed with gzip. */
import { pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { TgError } from '../../errors.js';

/** Yields the bytes of the source, unpacked if necessary. @throws TgError CORRUPT */
export async function* gunzipped(
  name: string,
  source: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const pieces = source[Symbol.asyncIterator]();
  let start = Buffer.alloc(0);
  while (start.length < 2) {
    const next = await pieces.next();
    if (next.done === true) break;
    start = Buffer.concat([start, next.value]);
  }
  async function* all() {
    yield start;
    yield* { [Symbol.asyncIterator]: () => pieces };
  }
  // Every gzip file starts with these two bytes.
  if (start[0] !== 0x1f || start[1] !== 0x8b) return yield* all();
  try {
    // The callback can be empty, because errors from either stream surface when we read.
    yield* pipeline(all(), createGunzip({ chunkSize: 1024 * 1024 }), () => {});
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    if (!code?.startsWith('Z_')) throw cause;
    throw new TgError('CORRUPT', `${name} is a damaged gzip file: ${message}`, { cause });
  }
}
