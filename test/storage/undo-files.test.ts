import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Readable } from 'node:stream';
import { expect, it, onTestFinished } from 'vitest';
import type { UndoSpan } from '../../src/ports.js';
import { UndoFiles } from '../../src/storage/undo-files.js';

it('the name of a copy says why it is kept', async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'tgcache-undo-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const upTo = (index: number) => ({
    from: { index: 1, unixMs: 5 },
    through: { index, unixMs: 6 },
    lostKeys: 0,
  });
  const spans: UndoSpan[] = [
    upTo(2),
    { ...upTo(3), replaced: 'disputed' },
    { ...upTo(4), replaced: 'outvoted' },
  ];
  const files = new UndoFiles(dir);
  for (const span of spans) await files.write(span, Readable.from([Buffer.from('data')]));
  expect(await files.list()).toEqual(spans);
  await files.keepOnly([spans[1]!]);
  expect(await files.list()).toEqual([spans[1]]);
});
