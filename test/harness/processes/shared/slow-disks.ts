/**
 * Delays the synced writes of single nodes, or lets them hang, with a library that is loaded before
 * the C library. It needs Linux and a C compiler, but not root.
 */

import { spawnSync } from 'node:child_process';
import { renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';

/** A write reads the delay again while it waits, so that a hang can end. */
const source = String.raw`
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/uio.h>
#include <unistd.h>

static long delay_ms(void) {
  char text[32] = "";
  int fd = open(getenv("DISK_DELAY_FILE"), O_RDONLY);
  if (fd < 0) return 0;
  ssize_t length = read(fd, text, sizeof text - 1);
  close(fd);
  return length > 0 ? atol(text) : 0;
}

static void wait_for_disk(void) {
  for (long ms = 0; ms < delay_ms(); ms += 10) usleep(10000);
}

#define SYNC(name) int name(int fd) { \
  wait_for_disk(); \
  return ((typeof(name) *) dlsym(RTLD_NEXT, #name))(fd); }
#define WRITE(name, Data, Count) ssize_t name(int fd, Data data, Count count, off64_t at) { \
  if (fcntl(fd, F_GETFL) & O_DSYNC) wait_for_disk(); \
  return ((typeof(name) *) dlsym(RTLD_NEXT, #name))(fd, data, count, at); }

SYNC(fsync)
SYNC(fdatasync)
WRITE(pwrite64, const void *, size_t)
WRITE(pwritev, const struct iovec *, int)
WRITE(pwritev64, const struct iovec *, int)
`;

/** A delay that no run outlasts. */
export const hangMs = 1_000_000;

export class SlowDisks {
  private constructor(private readonly library: string) {}

  /** Returns a text with the reason if this machine cannot build the library. */
  static make(dir: string): SlowDisks | string {
    if (process.platform !== 'linux') return 'slow disks need Linux';
    const library = path.resolve(dir, 'slow-disks.so');
    const flags = ['-shared', '-fPIC', '-xc', '-', '-o', library, '-ldl'];
    const { status, stderr, error } = spawnSync('cc', flags, { input: source, encoding: 'utf8' });
    if (status === 0) return new SlowDisks(library);
    return `slow disks need a C compiler: ${error?.message ?? stderr}`;
  }

  /** Returns the variables with which the node must be started. */
  env(id: string): Record<string, string> {
    return { LD_PRELOAD: this.library, DISK_DELAY_FILE: this.file(id) };
  }

  /** With 0, the disk works as usual again. */
  delay(id: string, ms: number): void {
    const file = this.file(id);
    writeFileSync(`${file}.new`, String(ms));
    renameSync(`${file}.new`, file);
  }

  private file(id: string): string {
    return path.join(path.dirname(this.library), `${id}.delay`);
  }
}
