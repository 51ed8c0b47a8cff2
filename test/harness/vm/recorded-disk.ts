/** A virtual disk whose writes are recorded, so that a power cut can drop the unflushed ones. */

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import {
  bytesIn,
  type Epoch,
  isFlush,
  parseWriteLog,
  sectorBytes,
  survivors,
  type Write,
} from './write-log.js';

const diskBytes = 1500 * 1024 * 1024;

export function copyImage(from: string, to: string): void {
  execFileSync('cp', ['--sparse=always', from, to]);
}

export function applyWrites(image: string, writes: readonly Write[]): void {
  const fd = fs.openSync(image, 'r+');
  try {
    for (const { offset, bytes } of writes) fs.writeSync(fd, bytes, 0, bytes.length, offset);
  } finally {
    fs.closeSync(fd);
  }
}

export class RecordedDisk {
  /** The disk as it was when the guest last booted. The log starts there. */
  readonly initialImage: string;
  private readonly log: string;

  constructor(
    readonly image: string,
    /** The disk's name in the guest, such as /dev/vdd. */
    readonly device: string,
  ) {
    this.initialImage = `${image}.initial`;
    this.log = `${image}.log`;
    fs.writeFileSync(image, '');
    fs.truncateSync(image, diskBytes);
  }

  /** Starts a new log, and returns QEMU's arguments for the disk. */
  attach(id: string): string[] {
    copyImage(this.image, this.initialImage);
    fs.writeFileSync(this.log, '');
    const fileAt = (filename: string) => ({
      driver: 'file',
      filename,
      cache: { 'no-flush': true },
    });
    const [file, log] = [this.image, this.log].map(fileAt);
    // A merged request can have too many buffers for QEMU to log, which leaves a hole in the log.
    const options = 'write-cache=on,discard=off,write-zeroes=off,request-merging=off';
    return [
      ...['-blockdev', JSON.stringify({ driver: 'blklogwrites', 'node-name': id, file, log })],
      ...['-device', `virtio-blk-pci,drive=${id},${options}`],
    ];
  }

  /**
   * The length of the log. QEMU logs a flush before the guest learns that it has finished, so
   * anything that the guest has said so far can only depend on flushes before this position.
   */
  get position(): number {
    return fs.statSync(this.log).size;
  }

  /** This only reads the end of the log, so it is cheap enough to poll. */
  get hasUnflushedWrites(): boolean {
    const at = this.position - sectorBytes;
    if (at <= 0) return false;
    const [fd, last] = [fs.openSync(this.log, 'r'), Buffer.alloc(sectorBytes)];
    try {
      fs.readSync(fd, last, 0, sectorBytes, at);
    } finally {
      fs.closeSync(fd);
    }
    return !isFlush(last);
  }

  /** Returns null if QEMU was in the middle of logging a write. */
  readEpochs(): Epoch[] | null {
    return parseWriteLog(fs.readFileSync(this.log));
  }

  /** Drops a random part of the unflushed sectors once QEMU has exited. Returns the bytes lost. */
  losePower(): number {
    const epochs = this.readEpochs();
    if (epochs === null) throw new Error(`${this.log} is incomplete`);
    const unflushed = epochs.pop()!.writes;
    const kept = survivors(unflushed, Math.random);
    copyImage(this.initialImage, this.image);
    applyWrites(this.image, [...epochs.flatMap(({ writes }) => writes), ...kept]);
    return bytesIn(unflushed) - bytesIn(kept);
  }
}
