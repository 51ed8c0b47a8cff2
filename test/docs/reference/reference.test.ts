/** The generated pages of the manual describe the program. `npm run docs` writes them. */
import { readFileSync, writeFileSync } from 'node:fs';
import type ts from 'typescript';
import { expect, it } from 'vitest';
import { makeProgram } from '../../../cmd/program.js';
import { startNode } from '../../harness/scenario/index.js';
import { alertRules } from './alert-rules.js';
import { commandLinePage } from './command-line-page.js';
import { commandsPage, entriesOf } from './commands-page.js';
import { findingsPage } from './findings-page.js';
import { findLocal, membersOf, parseFile } from './library-exports.js';
import { readOption } from './library-options.js';
import { libraryPage } from './library-page.js';
import { metricsPage, scrape } from './metrics-page.js';
import { settingsPage } from './settings-page.js';

const pages = {
  'command-line': async () => commandLinePage(await makeProgram('', true)),
  settings: settingsPage,
  library: libraryPage,
  'findings-and-alerts': findingsPage,
  metrics: async () => metricsPage(await scrape()),
  commands: async () => commandsPage((await startNode()).server.table),
};

function expectUpToDate(path: string, text: string): void {
  const file = new URL(`../../../${path}`, import.meta.url);
  if (process.env.WRITE_DOCS === 'yes') writeFileSync(file, text);
  expect(readFileSync(file, 'utf8'), 'run `npm run docs`').toBe(text);
}

it.each(Object.entries(pages))('the page %s is up to date', async (name, generate) => {
  expectUpToDate(`docs/reference/${name}.md`, await generate());
});

it("the rules for Prometheus give the health checks' current remedies", () => {
  expectUpToDate('examples/prometheus/alerts.yml', alertRules());
});

/** Each group lists the names of one command, in alphabetical order. */
const aliases = [
  'cluster|replicas cluster|slaves',
  'debug|loadaof debug|reload',
  'function|kill script|kill',
  'getrange substr',
  'json.del json.forget',
  'replicaof slaveof',
  'sentinel|replicas sentinel|slaves',
];

it('two commands share a summary only if they are aliases', async () => {
  const namesBySummary = new Map<string, string[]>();
  for (const { name, spec } of (await startNode()).server.table.all.flatMap(entriesOf)) {
    namesBySummary.set(spec.summary, [...(namesBySummary.get(spec.summary) ?? []), name]);
  }
  const shared = [...namesBySummary.values()].filter((names) => names.length > 1);
  expect(shared.map((names) => names.sort().join(' ')).sort()).toEqual(aliases);
});

it.each([
  ['', 'has no description'],
  ['/** The size. */', 'needs a description, then "Defaults to'],
  ['/** Defaults to `2`. */', 'needs a description'],
  ['/** The size. Defaults to `3`. */', 'but defaults to 2'],
  ['/** The size. Defaults to none. */', 'but defaults to 2'],
])('the library page rejects an option whose JSDoc is %j', (doc, error) => {
  const source = `interface Options {\n${doc}\nsize?: number }\nconst { size = 2 } = options;`;
  const [option] = membersOf(findLocal(parseFile('options.ts', source), 'Options')!);
  expect(() => readOption(option as ts.PropertySignature)).toThrow(error);
});
