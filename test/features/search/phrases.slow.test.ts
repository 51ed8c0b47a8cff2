/** Phrases in long texts, compared with a plain reading. */
import { expect, it, vi } from 'vitest';
import { search } from '../../../src/features/search/feature.js';
import { Phrase } from '../../../src/features/search/fields/phrase.js';
import { RowSet } from '../../../src/features/search/store/row-set.js';
import { PhraseStart } from '../../../src/features/search/syntax/phrase-start.js';
import { Words } from '../../../src/features/search/syntax/words.js';
import { startNode } from '../../harness/scenario/index.js';
import { Dice, times } from './searches.js';

it('finds a phrase wherever it stands, also across stop words and capitals', async () => {
  const { below, pick } = new Dice(3);
  const node = await startNode();
  await node.command(...'FT.CREATE i SCHEMA t TEXT'.split(' '));
  const words = ['x', 'xy', 'y', 'z9'];
  const texts = times(30, () =>
    times(below(60), () =>
      below(80) === 0 ? times(below(1500), () => 'xyz') : pick(words),
    ).flat(),
  );
  texts.push([...times(700, () => 'x'), 'y']);
  for (const [nth, text] of texts.entries()) {
    const spelled = (word: string) =>
      pick([word, word.toUpperCase(), nth % 2 === 0 ? word : `\\${word}`]);
    const written = text.map((word) => spelled(word) + pick([' ', ', ', ' the ', '\n']));
    await node.command('HSET', nth, 't', written.join('').trimEnd());
  }
  const phrases = times(25, () => times(2 + below(3), () => pick(words)));
  phrases.push(...[600, 700, 701].map((count) => [...times(count, () => 'x'), 'y']));
  for (const phrase of phrases.map((each) => each.join(' '))) {
    const reply = await node.command('FT.SEARCH', 'i', `"${phrase}"`, 'NOCONTENT', 'LIMIT', 0, 99);
    const found = (reply as string[]).slice(1).map(Number);
    const wanted = [...texts.keys()].filter((nth) =>
      ` ${texts[nth]!.join(' ')} `.includes(` ${phrase} `),
    );
    expect(found.sort((a, b) => a - b)).toEqual(wanted);
  }
});

it.each([
  ['red shoes', 2000, 1],
  ['shoes, red hats', 2000, 1],
  ['red shoes', 100, 20],
])('a step reads few keys with "%s" %i times', async (words, count, most) => {
  const text = `${words} `.repeat(count);
  const node = await startNode();
  await node.command(...'FT.CREATE i SCHEMA t TEXT'.split(' '));
  for (let key = 0; key < 40; key++) await node.command('HSET', key, 't', text);
  expect(await node.command('FT.SEARCH', 'i', 'red', 'LIMIT', 0, 0)).toEqual([40]);
  const { index } = node.use(search).indexes.find('i')!;
  const { at } = index.definition.fields.get('t')!;
  const opened = vi.spyOn(index, 'open');
  const keysByStep: number[] = [];
  for (const _ of new Phrase([at], ['red', 'shoes'], new Set()).match(index, RowSet.all(40))) {
    keysByStep.push(opened.mock.calls.length);
    opened.mockClear();
  }
  expect(Math.max(...keysByStep, opened.mock.calls.length)).toBeLessThanOrEqual(most);
});

it('skips no bytes in which Words would find the phrase', () => {
  const { below, pick } = new Dice(8);
  const skipped = new Set(['a']);
  const pieces = [...'kkkKab   ,\\', 'kkk', '\xe2\x84\xaa', '\xc3\xa4', '\xff'];
  const wordsOf = (text: string) => new Words(text, skipped).next();
  let skips = 0;
  for (let round = 0; round < 5000; round++) {
    const text = times(below(20), () => pick(pieces)).join('');
    const phrase = wordsOf(text).slice(below(3)).slice(0, 2);
    if (phrase.length === 0) continue;
    const bytes = Buffer.from(`k${text}k`, 'latin1');
    const start = new PhraseStart(phrase, skipped).find(bytes, 1, 1 + text.length) - 1;
    const [all, rest] = [text, text.slice(start)].map((each) => `|${wordsOf(each).join('|')}|`);
    expect(all!.endsWith(rest!) && rest!.includes(`|${phrase.join('|')}|`), text).toBe(true);
    if (start > 0) skips++;
  }
  expect(skips).toBeGreaterThan(100);
});
