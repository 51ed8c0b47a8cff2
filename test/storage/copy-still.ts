/** Copies the files of a running node, as a kill at this moment would leave them. */
import { cpSync, readdirSync, rmSync, statSync } from 'node:fs';
import path from 'node:path';

/** LevelDB removes and adds tables by itself: a copy from before and after that is none. */
export function copyStill(from: string, to: string): void {
  const files = () =>
    readdirSync(from, { recursive: true, encoding: 'utf8' })
      .map((name) => `${name} ${statSync(path.join(from, name), { throwIfNoEntry: false })?.size}`)
      .join();
  for (;;) {
    const before = files();
    try {
      cpSync(from, to, { recursive: true });
      if (files() === before) return;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
    rmSync(to, { recursive: true, force: true });
  }
}
