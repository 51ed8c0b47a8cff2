/** What a power cut may leave is decided by the order in which the disk hears of things. */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { rewriteConfigFile } from '../../src/settings/settings-file.js';

const calls = vi.hoisted(() => [] as string[]);
vi.mock('node:fs', async (importActual) => {
  const actual = await importActual<typeof fs>();
  const open = new Map<number, string>();
  return {
    ...actual,
    openSync: (...given: Parameters<typeof actual.openSync>) => {
      const fd = actual.openSync(...given);
      open.set(fd, path.basename(String(given[0])));
      return fd;
    },
    fsyncSync: (fd: number) => {
      calls.push(`sync ${open.get(fd)} of ${actual.fstatSync(fd).size > 0 ? 'something' : '0'}`);
      actual.fsyncSync(fd);
    },
    renameSync: (from: string, to: string) => {
      calls.push(`rename ${path.basename(from)} ${path.basename(to)}`);
      actual.renameSync(from, to);
    },
  };
});

const dir = fs.mkdtempSync(path.join(tmpdir(), 'tgcache-replace-'));
afterEach(() => fs.rmSync(dir, { recursive: true }));

it('CONFIG REWRITE: the text is on the disk before its name, the name before the answer', () => {
  const file = path.join(dir, 'node.yaml');
  fs.writeFileSync(file, '# mine\ntimeout: 5\n', { mode: 0o640 });
  fs.writeFileSync(`${file}.new`, 'left behind', { mode: 0o666 });
  rewriteConfigFile(file, new Map([['timeout', '7']]));
  expect(fs.readFileSync(file, 'utf8')).toBe('# mine\ntimeout: "7"\n');
  expect(fs.statSync(file).mode & 0o777).toBe(0o640);
  expect(fs.readdirSync(dir)).toEqual(['node.yaml']);
  expect(calls).toEqual([
    'sync node.yaml.new of something',
    'rename node.yaml.new node.yaml',
    `sync ${path.basename(dir)} of something`,
  ]);
});
