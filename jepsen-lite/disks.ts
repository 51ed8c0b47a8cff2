/**
 * Gives each node its own disk, so that disk faults can be injected. This requires root on Linux. A
 * disk is an ext4 file system on a loop device, whose sparse image file is stored on a tmpfs.
 *
 * - Filling the ext4 file system simulates a full disk.
 * - Filling the tmpfs keeps the sparse image from growing, which causes write errors.
 * - Reverting to a copy of the image simulates a power loss, because the copy lacks any data that
 *   was still in the page cache.
 */
import { spawnSync } from 'node:child_process';
import {
  closeSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  rmSync,
  writeSync,
} from 'node:fs';
import path from 'node:path';

const imageMiB = 96;
/** The size of the tmpfs: space for the image and for the copy that a power loss makes. */
const belowMiB = 2 * imageMiB + 16;
const MiB = 1024 * 1024;

/** @throws Error with the output of the tool */
function tool(name: string, ...words: string[]): void {
  const { status, stderr, error } = spawnSync(name, words, { encoding: 'utf8' });
  if (status !== 0) throw new Error(`${name} ${words.join(' ')}: ${error?.message ?? stderr}`);
}

function format(image: string): void {
  tool('mkfs.ext4', '-q', '-F', '-E', 'nodiscard', image);
}

/**
 * Repairs the file system as it would be repaired at boot. Returns false if the damage needs an
 * operator's decision.
 */
function repair(image: string): boolean {
  const { status } = spawnSync('e2fsck', ['-f', '-p', image]);
  // e2fsck(8) exits with 0 if it found no errors, and with 1 if it corrected them.
  return status === 0 || status === 1;
}

interface Disk {
  /** The mount point of the ext4 file system. */
  readonly top: string;
  /** The mount point of the tmpfs that holds the image. */
  readonly below: string;
  readonly image: string;
  mounted: boolean;
}

const inUse = new Set<Disks>();
process.on('exit', () => {
  for (const disks of inUse) disks.remove();
});

export class Disks {
  private readonly disks = new Map<string, Disk>();

  private constructor(private readonly dir: string) {}

  /** Creates the disks, or returns the reason why this machine doesn't support them. */
  static make(dir: string, ids: readonly string[]): Disks | string {
    if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'needs root on Linux';
    const disks = new Disks(dir);
    inUse.add(disks);
    try {
      for (const id of ids) disks.add(id);
      return disks;
    } catch (error) {
      disks.remove();
      return (error as Error).message.trim();
    }
  }

  /** Returns the data directory of node `id`. */
  dataDir(id: string): string {
    return path.join(this.disk(id).top, 'data');
  }

  /** Fills the disk so that nothing more can be written. */
  fill(id: string): void {
    writeUntilFull(path.join(this.disk(id).top, 'ballast'));
  }

  /** Makes writes to new blocks fail, so that the file system gets I/O errors. */
  breakWrites(id: string): void {
    writeUntilFull(path.join(this.disk(id).below, 'ballast'));
  }

  /**
   * Saves a copy of what has reached the disk so far. Pause the node first. Afterwards, kill it and
   * call `restore`, which reverts to the copy and so discards the unsynced data.
   */
  losePower(id: string): void {
    const { image } = this.disk(id);
    // Repeat until the copy equals the image, which shows that the kernel didn't write meanwhile.
    for (;;) {
      // The copy must be fast, because whatever the kernel flushes meanwhile survives the power
      // loss.
      tool('cp', '--sparse=always', image, `${image}.kept`);
      if (readFileSync(image).equals(readFileSync(`${image}.kept`))) return;
    }
  }

  restore(id: string): void {
    const disk = this.disk(id);
    this.unmount(disk);
    copyFileSync(`${disk.image}.kept`, disk.image);
    rmSync(`${disk.image}.kept`);
    this.mount(disk);
  }

  /**
   * Undoes `fill` or `breakWrites`. After write errors, it calls `end` to stop the node, and then
   * repairs and remounts the file system. Returns true if the repair failed, in which case the node
   * gets a new, empty disk.
   */
  async heal(id: string, end: () => Promise<unknown>): Promise<boolean> {
    const disk = this.disk(id);
    const broken = path.join(disk.below, 'ballast');
    if (!existsSync(broken)) {
      rmSync(path.join(disk.top, 'ballast'), { force: true });
      return false;
    }
    rmSync(broken);
    await end();
    this.unmount(disk);
    const isLost = !repair(disk.image);
    if (isLost) format(disk.image);
    this.mount(disk);
    return isLost;
  }

  remove(): void {
    for (const { top, below } of this.disks.values()) {
      // The unmount is lazy, because a node that was just killed may still exist.
      for (const place of [top, below]) spawnSync('umount', ['--lazy', place]);
    }
    this.disks.clear();
    inUse.delete(this);
  }

  private disk(id: string): Disk {
    const disk = this.disks.get(id);
    if (disk === undefined) throw new Error(`${id} has no disk`);
    return disk;
  }

  private add(id: string): void {
    const [top, below] = [path.join(this.dir, `${id}.top`), path.join(this.dir, `${id}.below`)];
    const disk = { top, below, image: path.join(below, 'image'), mounted: false };
    for (const place of [top, below]) mkdirSync(place, { recursive: true });
    tool('mount', '-t', 'tmpfs', '-o', `size=${belowMiB}m`, 'tmpfs', below);
    this.disks.set(id, disk);
    tool('truncate', '-s', `${imageMiB}M`, disk.image);
    format(disk.image);
    this.mount(disk);
  }

  private mount(disk: Disk): void {
    tool('mount', '-o', 'loop', disk.image, disk.top);
    disk.mounted = true;
  }

  private unmount(disk: Disk): void {
    if (!disk.mounted) return;
    tool('umount', disk.top);
    disk.mounted = false;
  }
}

function writeUntilFull(file: string): void {
  const handle = openSync(file, 'w');
  try {
    for (let bytes = MiB; bytes >= 512; bytes /= 2) writeWhilePossible(handle, Buffer.alloc(bytes));
  } finally {
    closeSync(handle);
  }
}

function writeWhilePossible(handle: number, chunk: Buffer): void {
  try {
    for (;;) writeSync(handle, chunk);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
  }
}
