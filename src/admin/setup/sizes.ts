/** Applies the rules in docs/operate/sizing.md to a machine's memory and disks. */
import { existsSync, statSync } from 'node:fs';
import path from 'node:path';
import { limits, MiB } from '../../limits.js';
import { autoMaxmemory } from '../../node/memory/plan.js';
import { freeBytes } from '../../storage/files.js';
import { CommandError } from '../command-error.js';
import { sizeText } from '../operator.js';

const GiB = 1024 * MiB;
const systemBytes = GiB;
const stepBytes = 64 * MiB;
const smallNodeBytesMax = 2 * GiB;

export interface MemoryChoice {
  readonly limitBytes: number;
  readonly hasSmallReserve: boolean;
  /** What `maxmemory auto` comes to. */
  readonly dataBytes: number;
}

/** Leaves the system 1 GiB, or half of a small machine. Throws CommandError. */
export function chooseMemory(machineBytes: number, wantedBytes?: number): MemoryChoice {
  const spareBytes = Math.max(machineBytes - systemBytes, machineBytes / 2);
  const suitableBytes = Math.floor(spareBytes / stepBytes) * stepBytes;
  const limitBytes = wantedBytes ?? Math.max(suitableBytes, limits.memoryLimitBytesMin);
  if (limitBytes > machineBytes) {
    throw new CommandError(
      `a memory limit of ${sizeText(limitBytes)} exceeds this machine's ${sizeText(machineBytes)}`,
      2,
    );
  }
  const size = { limitBytes, hasSmallReserve: limitBytes <= smallNodeBytesMax };
  return { ...size, dataBytes: autoMaxmemory({ ...size, ioProcesses: 0 }) };
}

export interface Disk {
  /** Directories on the same file system have the same device. */
  readonly device: number;
  readonly freeBytes: number;
}

/** Describes the file system on which a directory is, or will be. */
export async function diskOf(dir: string): Promise<Disk> {
  if (!existsSync(dir)) return diskOf(path.dirname(dir));
  return { device: statSync(dir).dev, freeBytes: await freeBytes(dir) };
}

/** Returns a warning for each disk that is too small for a full cache. */
export function diskWarnings(
  dataBytes: number,
  backupCount: number,
  disks: { readonly data: Disk; readonly backups: Disk },
): string[] {
  const forData = 5 * dataBytes + 2 * GiB;
  const forBackups = (backupCount + 1) * dataBytes;
  const check = (what: string, neededBytes: number, disk: Disk) =>
    disk.freeBytes >= neededBytes
      ? []
      : [
          `Warning: once the cache is full, ${what} need up to ${sizeText(neededBytes)} of disk ` +
            `space, but only ${sizeText(disk.freeBytes)} are free. Add space, or lower ` +
            'memory-limit.',
        ];
  const { data, backups } = disks;
  if (data.device === backups.device) {
    return check('its data and backups', forData + forBackups, data);
  }
  return [...check('its data files', forData, data), ...check('its backups', forBackups, backups)];
}
