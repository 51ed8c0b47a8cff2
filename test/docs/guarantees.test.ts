/** Every test that test/GUARANTEES.md lists exists, and the gate runs it. */
import { readFileSync } from 'node:fs';
import ts from 'typescript';
import { expect, it } from 'vitest';
import { tierOf } from '../harness/tiers/tiers.js';

const read = (file: string) => readFileSync(new URL(`../../${file}`, import.meta.url), 'utf8');

/** Returns `it` for `it.each(...)`. */
function rootName(called: ts.Expression): string {
  if (ts.isCallExpression(called) || ts.isPropertyAccessExpression(called)) {
    return rootName(called.expression);
  }
  return ts.isIdentifier(called) ? called.text : '';
}

/** Returns the titles, as written, of the tests that aren't tagged `release` or in such a suite. */
function findGateTitles(source: string): string[] {
  const file = ts.createSourceFile('test.ts', source, ts.ScriptTarget.ES2022);
  const titles: string[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isCallExpression(node) && /^(it|test|describe)$/.test(rootName(node.expression))) {
      const [title, options] = node.arguments;
      const hasOptions = options !== undefined && ts.isObjectLiteralExpression(options);
      if (hasOptions && options.getText(file).includes("'release'")) return;
      if (rootName(node.expression) !== 'describe' && title !== undefined) {
        titles.push(title.getText(file).slice(1, -1));
      }
    }
    ts.forEachChild(node, visit);
  };
  visit(file);
  return titles;
}

const page = read('test/GUARANTEES.md');

it('each listed test exists with that title, and runs in the gate', () => {
  const rows = page.split('\n').filter((line) => /^\|(?! (Promise|---) \|)/.test(line));
  expect(rows.length).toBeGreaterThan(0);
  for (const row of rows) {
    const [, name, title] = /\]\((.+?)\) \| `(.+)` \|$/.exec(row) ?? [];
    expect(title, row).toBeDefined();
    const file = `test/${name}`;
    expect(['quick', 'slow', 'system'], file).toContain(tierOf(file));
    expect(findGateTitles(read(file)), file).toContain(title);
  }
});

it('the list has the same sections as the manual', () => {
  const headings = (text: string) => text.match(/(?<=^##+ ).+/gm);
  expect(headings(page)).toEqual(headings(read('docs/guarantees.md')));
});

it('a test does not count if it or its suite is tagged for the release check', () => {
  const source = `
    it('plain', () => {});
    it('tagged', { tags: 'release' }, () => {});
    describe('suite', { tags: 'release' }, () => it('inside', () => {}));`;
  expect(findGateTitles(source)).toEqual(['plain']);
});
