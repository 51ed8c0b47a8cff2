/** What a verdict remembers, forgets and says. */
import { expect, it } from 'vitest';
import { moveLimits } from '../../../src/move/limits.js';
import { IndexCopier } from '../../../src/move/live-import/search-indexes.js';
import { keyIn, savedVerdictSchema, Verdict } from '../../../src/move/verdict/verdict.js';

it('reports a loss once, and forgets it when it is mended', () => {
  const lines: string[] = [];
  const verdict = new Verdict((line) => lines.push(line));
  verdict.check('nothing');
  verdict.lose(keyIn(0, 'a'), 'a is lost', 'Delete it.');
  verdict.lose(keyIn(0, Buffer.from('a')), 'a is lost', 'Delete it.');
  verdict.lose(keyIn(1, 'a'), 'a of 1 is lost', 'Delete it.');
  expect(lines).toEqual(['a is lost', 'a of 1 is lost']);
  expect(() => verdict.check('no')).toThrow(
    /^no\n {2}a is lost\n {2}a of 1 is lost\n {2}Delete it.$/,
  );
  expect(() => verdict.check('no', { isListed: true })).toThrow(/^no\n {2}Delete it.$/);
  verdict.resolve(keyIn(0, 'a'));
  verdict.resolve({ kind: 'user', name: 'a' });
  expect(verdict.count('key')).toBe(1);
  verdict.resolveAll('key', 0);
  expect(verdict.isEmpty).toBe(false);
  verdict.resolveAll('key', 1);
  expect(verdict.isEmpty).toBe(true);
});

it('counts the losses of its parts, which are saved by themselves', () => {
  const verdict = new Verdict();
  const part = verdict.part();
  part.lose(keyIn(3, '\xff'), 'lost');
  expect([verdict.isEmpty, verdict.save()]).toEqual([false, []]);
  const later = new Verdict();
  later.restore(savedVerdictSchema.parse(JSON.parse(JSON.stringify(part.save()))));
  expect(later.report()).toEqual(['  lost']);
  expect(later.keys()).toEqual([[3, '\xff']]);
  later.resolve(keyIn(3, '\xff'));
  expect(later.isEmpty).toBe(true);
});

it('only counts the keys above its limit, and never takes them for mended', () => {
  const verdict = new Verdict();
  const names = Array.from({ length: moveLimits.verdictNamesMax + 5 }, (_, at) => `key:${at}`);
  for (const name of names) verdict.lose(keyIn(0, name), name);
  verdict.lose({ kind: 'functions' }, 'the functions');
  expect(verdict.save()[0]!.named).toHaveLength(moveLimits.verdictNamesMax);
  expect(verdict.report().slice(moveLimits.verdictShownMax)).toEqual([
    `  and ${names.length - moveLimits.verdictShownMax} more`,
    '  the functions',
    expect.stringMatching(/only a new full copy updates this count/),
  ]);
  for (const name of names) verdict.resolve(keyIn(0, name));
  expect(verdict.count('key')).toBe(5);
  verdict.resolveAll('key');
  expect(verdict.report()).toEqual(['  the functions']);
});

it('knows the search indexes that it may not read until they are deleted', async () => {
  const verdict = new Verdict();
  const source = (info: string) => ({
    must: async () => `# Modules\r\n${info}\r\n`,
    ask: async () => [new Error('NOPERM')],
  });
  const copier = new IndexCopier(() => expect.unreachable(), verdict);
  await copier.copy([source(''), source('search_number_of_indexes:2')]);
  expect(verdict.report().join()).toMatch(/has search indexes.*FT.DROPINDEX/);
  await copier.copy([source(''), source('search_number_of_indexes:0')]);
  expect(verdict.isEmpty).toBe(true);
});
