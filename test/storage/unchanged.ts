/** Checks that whatever refuses a data directory, or only reads it, leaves its files alone. */

import { readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { crc32 } from 'node:zlib';
import { expect } from 'vitest';
import { hasDataToLose, nodeIn, openSurvivor } from '../../src/admin/restore/data-directories.js';
import { TgError } from '../../src/errors.js';
import type { NodeConfig } from '../../src/settings/node-config.js';
import { noHost } from '../../src/statemachine/api/scripts.js';

/** Describes all folders and files, except for empty files and the messages of LevelDB. */
export function contentsOf(dir: string): string[] {
  const names = readdirSync(dir, { recursive: true, encoding: 'utf8' }).sort();
  return names.flatMap((name) => {
    const found = statSync(path.join(dir, name));
    if (found.isDirectory()) return [name];
    if (found.size === 0 || /LOG(\.old)?$/.test(name)) return [];
    return [`${name} ${found.size} ${crc32(readFileSync(path.join(dir, name)))}`];
  });
}

/** Does what `restore` and `recover` do before they refuse or ask for a confirmation. */
export async function declineRebuilds(dataDir: string): Promise<void> {
  await nodeIn(dataDir);
  expect(await hasDataToLose(dataDir)).toBe(true);
  const config = { id: 'n1', dataDir, peerAdvertise: { host: '127.0.0.1', port: 1 } };
  try {
    await (await openSurvivor(config as NodeConfig, async () => noHost)).close();
  } catch (error) {
    if (!(error instanceof TgError)) throw error;
  }
}

/** Runs all commands that take `--data-dir`. Only a start that succeeds may change a file. */
export async function afterAllVerbs<T>(dir: string, start: () => Promise<T>): Promise<T> {
  const before = contentsOf(dir);
  await declineRebuilds(dir);
  expect(contentsOf(dir), 'after restore and recover').toEqual(before);
  try {
    return await start();
  } catch (error) {
    expect(contentsOf(dir), `after the start said: ${error}`).toEqual(before);
    throw error;
  }
}

/** Returns the code of a refusal. */
export function codeOf(error: unknown): string {
  if (error instanceof TgError) return error.code;
  throw error;
}
