/** Each term is defined once, in src/GLOSSARY.md or in the README of the directory that owns it. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

const source = fileURLToPath(new URL('../../src', import.meta.url));
const pages = readdirSync(source, { recursive: true, encoding: 'utf8' })
  .filter((name) => /(README|GLOSSARY|ARCHITECTURE)\.md$/.test(name))
  .map((name) => ({ name, text: readFileSync(path.join(source, name), 'utf8') }));

const captures = (text: string, pattern: RegExp): string[] =>
  [...text.matchAll(pattern)].map((match) => match[1]!);

/** A page defines a term in a table of terms, in bold under "Terms", or in italics anywhere. */
function termsIn(page: string): string[] {
  const text = page.replace(/```.*?```/gs, '');
  const inTables = captures(text, /^\| Term \|.*\n.*\n((?:\|.*\n)+)/gm)
    .flatMap((rows) => captures(rows, /^\| (.+?) \|/gm))
    .flatMap((cell) => cell.split(', '));
  const inBold = captures(text, /^## Terms\n((?:(?!## ).*\n)*)/gm).flatMap((section) =>
    captures(section, /\*\*(.+?)\*\*/g),
  );
  const inItalics = captures(text, /(?<![*\w])\*(\w[\w\s'-]*)\*(?!\*)/g);
  return [...inTables, ...inBold, ...inItalics].map((term) =>
    term.toLowerCase().replace(/\s+/g, ' ').replace(/s$/, ''),
  );
}

it('finds the terms in tables, in lists of terms and in italics', () => {
  const page = [
    'Two *shards* have **separate** logs.',
    '## Terms',
    '| Term | Meaning |\n| --- | --- |\n| Voter, learner | Members |',
    '- A **tick** takes 10 ms.',
    '## Files',
    '| File | Contents |\n| --- | --- |\n| `log.ts` | **The log** |\n',
  ].join('\n\n');
  expect(termsIn(page)).toEqual(['voter', 'learner', 'tick', 'shard']);
});

it('no term is defined twice', () => {
  const pagesByTerm = new Map<string, string[]>();
  for (const { name, text } of pages) {
    for (const term of termsIn(text)) {
      pagesByTerm.set(term, [...(pagesByTerm.get(term) ?? []), name]);
    }
  }
  expect(pagesByTerm.has('level')).toBe(true);
  expect([...pagesByTerm].filter(([, names]) => names.length > 1)).toEqual([]);
});

it('no page has a table of names, because their declarations explain them', () => {
  const table = /^\| (Name|Field|Method|Helper) \| (Meaning|Purpose) \|/m;
  expect(pages.filter(({ text }) => table.test(text)).map(({ name }) => name)).toEqual([]);
});
