/** Generates docs/reference/library.md from the JSDoc of the package's exports. */

import ts from 'typescript';
import { compiled } from '../../harness/processes/shared/compiled.js';
import {
  type Declaration,
  membersOf,
  nameOf,
  readDescription,
  readExports,
} from './library-exports.js';
import { readOption } from './library-options.js';
import { code, contents, page, table } from './markdown.js';

const intro = `This page lists everything that the Node.js library exports, with each option and its
default. For an introduction with examples, see the [library guide](../develop/nodejs-library.md).

Import the library from \`tgcache-client\`. The full \`tgcache\` package has the same exports, and
also provides the [test helpers](#testing) as \`tgcache/testing\`. Apart from the two error classes,
capitalized names are exported only as TypeScript types. Near caches, replicas, locks,
lock managers, rate limiters and local clusters also have \`[Symbol.asyncDispose]()\`, which
closes, releases or stops them.`;

/** An export belongs to the first section that matches the path of its source file. */
const sections: readonly (readonly [title: string, files: RegExp])[] = [
  ['Connecting', /^client\/(connect\/connect|driver)/],
  ['Near caches', /^client\/(near|writes)/],
  ['PostgreSQL', /^client\/(postgres|source)/],
  ['Keyv', /^client\/keyv/],
  ['Replicas', /^client\/replica/],
  ['Locking', /^client\/locks/],
  ['Rate limiting', /^client\/rate-limit/],
  ['Encoding values', /^client\/(codecs|compression)/],
  ['Errors', /^client\/(errors|connect\/outcome)/],
  ['Other types', /^client/],
  ['Testing', /^testing/],
];

const src = `${compiled('../src')}/`;
const oneLine = (text: string) => text.replace(/\s+/g, ' ');

function formatType(node: Declaration): string {
  const { type } = node as ts.PropertySignature;
  return type === undefined ? '' : code(oneLine(type.getText()));
}

function formatName(node: Declaration): string {
  if (!ts.isFunctionLike(node) || ts.isAccessor(node)) return nameOf(node);
  const parameters = node.parameters
    .filter((each) => nameOf(each) !== 'this')
    .map((each) => {
      const suffix = each.questionToken || each.initializer ? '?' : '';
      return `${each.dotDotDotToken ? '...' : ''}${nameOf(each)}${suffix}`;
    });
  return `${nameOf(node)}(${parameters.join(', ')})`;
}

/** Maps each option that the page has described so far to the type under which it appears. */
type Described = Map<string, string>;

const listFormat = new Intl.ListFormat('en-GB');

/** An option that several types inherit is only described under the first of them. */
function optionsTable(node: Declaration, described: Described): string {
  const rows: string[][] = [];
  const repeated = new Map<string, string[]>();
  for (const member of membersOf(node)) {
    const id = `${member.getSourceFile().fileName}:${member.pos}`;
    const name = code(nameOf(member));
    const first = described.get(id);
    if (first === undefined) {
      described.set(id, nameOf(node));
      const { text, byDefault } = readOption(member as ts.PropertySignature);
      rows.push([name, formatType(member), byDefault, text]);
    } else {
      repeated.set(first, [...(repeated.get(first) ?? []), name]);
    }
  }
  const links = [...repeated].map(
    ([type, names]) => `${listFormat.format(names)} from [${type}](#${type.toLowerCase()})`,
  );
  if (rows.length === 0) return `It accepts ${links.join(', and ')}.`;
  const own = table(['option', 'type', 'default', 'description'], rows);
  return links.length === 0 ? own : `${own}\n\nIt also accepts ${links.join(', and ')}.`;
}

function membersTable(node: Declaration, described: Described): string {
  const members = membersOf(node);
  if (members.length === 0) return '';
  if (nameOf(node).endsWith('Options')) return optionsTable(node, described);
  const names = new Set(members.map(nameOf));
  // The introduction covers this method.
  names.delete('[Symbol.asyncDispose]');
  const rows = [...names].map((name) => {
    // The first overload carries the JSDoc, and the implementation has the plainest type.
    const overloads = members.filter((member) => nameOf(member) === name);
    const type = overloads.map(formatType).filter(Boolean).at(-1) ?? '';
    return [code(formatName(overloads[0]!)), type, oneLine(readDescription(overloads[0]!))];
  });
  if (ts.isVariableDeclaration(node)) {
    return table(
      ['member', 'description'],
      rows.map(([name, , text]) => [name!, text!]),
    );
  }
  const isEvents = nameOf(node).endsWith('Events');
  const heads = isEvents ? ['event', 'arguments'] : ['member', 'type or result'];
  return table([...heads, 'description'], rows);
}

function formatSignature(node: Declaration): string {
  if (ts.isTypeAliasDeclaration(node)) return `Type: ${formatType(node).replace('`| ', '`')}`;
  if (!ts.isFunctionDeclaration(node)) return '';
  const parameters = node.parameters.map((each) => each.getText()).join(', ');
  return code(`${nameOf(node)}(${parameters}): ${node.type!.getText()}`);
}

function describeExport(node: Declaration, described: Described): string[] {
  return [
    `### ${formatName(node)}`,
    formatSignature(node),
    readDescription(node),
    membersTable(node, described),
  ];
}

/** Functions and constants come first, followed by their options, classes and other types. */
function rankOf(node: Declaration): number {
  if (ts.isFunctionDeclaration(node) || ts.isVariableDeclaration(node)) return 0;
  if (nameOf(node).endsWith('Options')) return 1;
  return ts.isClassDeclaration(node) ? 2 : 3;
}

function sectionOf(node: Declaration): string {
  const file = node.getSourceFile().fileName.slice(src.length);
  return sections.find(([, files]) => files.test(file))![0];
}

export function libraryPage(): string {
  const exported = ['client', 'testing']
    .flatMap((directory) => readExports(`${src}${directory}/index.ts`))
    .sort((a, b) => rankOf(a) - rankOf(b));
  const titles = sections.map(([title]) => title);
  const described: Described = new Map();
  return page('Library reference', [
    intro,
    contents(titles),
    ...titles.flatMap((title) => [
      `## ${title}`,
      ...exported
        .filter((node) => sectionOf(node) === title)
        .flatMap((node) => describeExport(node, described)),
    ]),
  ]);
}
