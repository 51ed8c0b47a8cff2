/** What a ledger remembers, forgets and says. */
import { expect, it } from 'vitest';
import { moveLimits } from '../../../src/move/limits.js';
import { IndexCopier } from '../../../src/move/live-import/search-indexes.js';
import { keyIn, LossLedger, savedLossesSchema } from '../../../src/move/losses/loss-ledger.js';

it('reports a loss once, and forgets it when it is mended', () => {
  const lines: string[] = [];
  const ledger = new LossLedger((line) => lines.push(line));
  ledger.check('nothing');
  ledger.lose(keyIn(0, 'a'), 'a is lost', 'Delete it.');
  ledger.lose(keyIn(0, Buffer.from('a')), 'a is lost', 'Delete it.');
  ledger.lose(keyIn(1, 'a'), 'a of 1 is lost', 'Delete it.');
  expect(lines).toEqual(['a is lost', 'a of 1 is lost']);
  expect(() => ledger.check('no')).toThrow(
    /^no\n {2}a is lost\n {2}a of 1 is lost\n {2}Delete it.$/,
  );
  expect(() => ledger.check('no', { isListed: true })).toThrow(/^no\n {2}Delete it.$/);
  ledger.resolve(keyIn(0, 'a'));
  ledger.resolve({ kind: 'user', name: 'a' });
  expect(ledger.count('key')).toBe(1);
  ledger.resolveAll('key', 0);
  expect(ledger.isEmpty).toBe(false);
  ledger.resolveAll('key', 1);
  expect(ledger.isEmpty).toBe(true);
});

it('counts the losses of its parts, which are saved by themselves', () => {
  const ledger = new LossLedger();
  const part = ledger.part();
  part.lose(keyIn(3, '\xff'), 'lost');
  expect([ledger.isEmpty, ledger.save()]).toEqual([false, []]);
  const later = new LossLedger();
  later.restore(savedLossesSchema.parse(JSON.parse(JSON.stringify(part.save()))));
  expect(later.report()).toEqual(['  lost']);
  expect(later.keys()).toEqual([[3, '\xff']]);
  later.resolve(keyIn(3, '\xff'));
  expect(later.isEmpty).toBe(true);
});

it('only counts the keys above its limit, and never takes them for mended', () => {
  const ledger = new LossLedger();
  const names = Array.from({ length: moveLimits.ledgerNamesMax + 5 }, (_, at) => `key:${at}`);
  for (const name of names) ledger.lose(keyIn(0, name), name);
  ledger.lose({ kind: 'functions' }, 'the functions');
  expect(ledger.save()[0]!.named).toHaveLength(moveLimits.ledgerNamesMax);
  expect(ledger.report().slice(moveLimits.ledgerShownMax)).toEqual([
    `  and ${names.length - moveLimits.ledgerShownMax} more`,
    '  the functions',
    expect.stringMatching(/only a new full copy updates this count/),
  ]);
  for (const name of names) ledger.resolve(keyIn(0, name));
  expect(ledger.count('key')).toBe(5);
  ledger.resolveAll('key');
  expect(ledger.report()).toEqual(['  the functions']);
});

it('knows the search indexes that it may not read until they are deleted', async () => {
  const ledger = new LossLedger();
  const source = (info: string) => ({
    must: async () => `# Modules\r\n${info}\r\n`,
    ask: async () => [new Error('NOPERM')],
  });
  const copier = new IndexCopier(() => expect.unreachable(), ledger);
  await copier.copy([source(''), source('search_number_of_indexes:2')]);
  expect(ledger.report().join()).toMatch(/has search indexes.*FT.DROPINDEX/);
  await copier.copy([source(''), source('search_number_of_indexes:0')]);
  expect(ledger.isEmpty).toBe(true);
});
