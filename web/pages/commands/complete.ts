/** Completes a line with names of commands that the user may run, and with names of keys. */
import type { KeyPage } from '../../../src/features/http/shapes/keys.js';
import { readJson } from '../../data/api.js';
import { bytesOfKey, keyOfBytes, textOf } from '../../data/bytes.js';
import { patternOfFolder } from '../keys/pattern.js';
import { parse, quote } from './line.js';

const most = 20;

/** Returns whole lines, each ready for the next word. `commands` are those of /v1/me. */
export async function completions(
  line: string,
  commands: readonly string[],
  db: number,
): Promise<readonly string[]> {
  const { words } = parse(line);
  const isNew = /^$|\s$/.test(line) && parse(line).wrong === null;
  const last = isNew ? undefined : words.at(-1);
  const bytes = last?.bytes ?? new Uint8Array();
  const before = line.slice(0, last?.start ?? line.length);
  const place = isNew ? words.length : words.length - 1;
  const typed = textOf(bytes) ?? '';
  const head = place === 1 ? `${textOf(words[0]!.bytes)?.toLowerCase()}|` : '';
  const isName = place === 0 || commands.some((name) => head !== '' && name.startsWith(head));
  if (isName) {
    const names = commands.filter((name) => name.startsWith(head + typed.toLowerCase()));
    const ends = names.map((name) => name.slice(head.length)).filter((name) => !name.includes('|'));
    const isLower = typed !== '' && typed === typed.toLowerCase();
    return ends.map((name) => `${before}${isLower ? name : name.toUpperCase()} `);
  }
  const match = encodeURIComponent(patternOfFolder(keyOfBytes(bytes)));
  const path = `v1/keys?db=${db}&order=key&count=${most}&match=${match}`;
  const { keys } = await readJson<KeyPage>(path);
  return keys.map(({ key }) => `${before}${quote(bytesOfKey(key))} `);
}
