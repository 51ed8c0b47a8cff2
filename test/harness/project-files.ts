/** Lists the files of the project, for the tests that check the project itself. */
import { readdirSync } from 'node:fs';
import path from 'node:path';

/** Compilers of other languages keep thousands of files here, which come and go during a build. */
const buildOutput = /^test\/harness\/clients\/[^/]+\/target$/;

/** Returns the files in a folder and its subfolders, as paths from `root` with slashes. */
export function projectFiles(root: string, folder: string): string[] {
  if (buildOutput.test(folder)) return [];
  return readdirSync(path.join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const name = path.posix.join(folder, entry.name);
    return entry.isDirectory() ? projectFiles(root, name) : [name];
  });
}
