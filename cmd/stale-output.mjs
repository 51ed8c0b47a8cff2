/**
 * Deletes leftover build output. The compiler doesn't remove the output of source files that were
 * moved or deleted, so it would otherwise end up in a package built from an existing clone.
 */
import { existsSync, readdirSync, rmSync } from 'node:fs';
import path from 'node:path';

/** Deletes the compiled files of the program whose source is gone. */
export function deleteStaleOutput(root) {
  for (const directory of ['cmd', 'src']) {
    const output = path.join(root, 'dist', directory);
    if (!existsSync(output)) continue;
    for (const name of readdirSync(output, { recursive: true })) {
      const [, base] = /^(.*)\.(?:js|d\.ts)$/.exec(name) ?? [];
      if (base === undefined || existsSync(path.join(root, directory, `${base}.ts`))) continue;
      rmSync(path.join(output, name));
    }
  }
}
