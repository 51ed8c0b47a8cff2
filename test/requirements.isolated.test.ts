/**
 * Each numbered requirement of the Raft core and of what tests it is shown by a test that names
 * its number, or src/raft/REQUIREMENTS.md says why it does not apply; and its table tells
 * no lies.
 */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { describe, expect, it } from 'vitest';
import { projectFiles } from './harness/project-files.js';
import { bareName } from './harness/tiers/tiers.js';

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const requirements = Array.from({ length: 69 }, (_, at) => at + 1);
const notOffered = /^(?:not offered|does not apply): .{20,}/;

/** The text of the first argument of it(), test() and describe(), their variants included. */
function titlesOf(file: string): string[] {
  const text = readFileSync(path.join(root, file), 'utf8');
  // Parsing all files would take seconds.
  if (!text.includes('requirement')) return [];
  const titles: string[] = [];
  const walk = (node: ts.Node): void => {
    if (ts.isCallExpression(node) && /^(it|test|describe)$/.test(innermost(node.expression))) {
      const [title] = node.arguments;
      if (title !== undefined && ts.isStringLiteralLike(title)) titles.push(title.text);
      if (title !== undefined && ts.isTemplateExpression(title)) titles.push(title.head.text);
    }
    ts.forEachChild(node, walk);
  };
  walk(ts.createSourceFile(file, text, ts.ScriptTarget.ES2022, true));
  return titles;
}

/** `it` of `it.each(...)`. */
function innermost(called: ts.Expression): string {
  if (ts.isCallExpression(called) || ts.isPropertyAccessExpression(called)) {
    return innermost(called.expression);
  }
  return ts.isIdentifier(called) ? called.text : '';
}

function numbersIn(titles: readonly string[]): number[] {
  return titles.flatMap((title) => {
    const list = /^requirements? (\d+(?:, \d+)*): /.exec(title)?.[1];
    return list === undefined ? [] : list.split(', ').map(Number);
  });
}

const files = projectFiles(root, 'test').filter((name) => name.endsWith('.ts'));
/** File without its ending to the numbers in its titles. */
const shown = new Map<string, number[]>();
for (const file of files) {
  const name = bareName(file);
  shown.set(name, [...(shown.get(name) ?? []), ...numbersIn(titlesOf(file))]);
}

interface Row {
  /** The requirement in a few words. */
  readonly asked: string;
  readonly code: string;
  readonly test: string;
}

const readme = readFileSync(path.join(root, 'src/raft/REQUIREMENTS.md'), 'utf8');
const table = new Map<number, Row>(
  [...readme.matchAll(/^\| (\d+) \| ([^|]+) \| ([^|]+) \| ([^|]+) \|$/gm)].map(
    ([, number, asked, code, test]) => [
      Number(number),
      { asked: asked!, code: code!, test: test! },
    ],
  ),
);
const quoted = (text: string) => [...text.matchAll(/`([^`]+)`/g)].map(([, name]) => name!);

/** Returns what is wrong with the row of this requirement. */
function faultsOf(number: number): string[] {
  const { code, test } = table.get(number)!;
  const isNamed = [...shown.values()].some((numbers) => numbers.includes(number));
  const exists = (name: string) =>
    [`src/${name}.ts`, `${name}.ts`, `src/${name}`, name].some((each) =>
      existsSync(path.join(root, each)),
    );
  const faults = [
    ...(isNamed || notOffered.test(code) ? [] : ['no test names it, and the table has no reason']),
    ...quoted(test).flatMap((name) =>
      shown.get(`test/${name}`)?.includes(number) ? [] : [`test/${name} does not name it`],
    ),
    ...quoted(code).flatMap((name) => (exists(name) ? [] : [`${name} does not exist`])),
  ];
  return faults.map((fault) => `requirement ${number}: ${fault}`);
}

describe('requirements', () => {
  it('are all in the table, once, in order, each in words of its own', () => {
    expect([...table.keys()]).toEqual(requirements);
    expect(new Set([...table.values()].map(({ asked }) => asked)).size).toBe(requirements.length);
  });

  it('are named by the tests that the table lists, and their code is there', () => {
    expect(requirements.flatMap(faultsOf)).toEqual([]);
  });
});
