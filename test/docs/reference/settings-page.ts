/** Generates docs/reference/settings.md from the table of settings. */
import { nodeOptions } from '../../../src/settings/node-config.js';
import { namesWithoutEffect } from '../../../src/settings/redis-settings.js';
import {
  relations,
  type Setting,
  settingGroups,
  settingsTable,
} from '../../../src/settings/settings-table.js';
import { code, contents, page, plain, table } from './markdown.js';
import { settingNotes } from './setting-notes.js';

const intro =
  '[Configuration](../operate/configuration.md) says where to set them, and with which units.';

const changes = [
  ['live', '`CONFIG SET` changes it on the node that receives the command.'],
  [
    'shared',
    'It is in the log, and the same on all nodes. `CONFIG SET` at any node changes it. Flags, ' +
      'environment and file only have an effect when the cluster is created.',
  ],
  ['becomes shared', 'Each node has its own value, until a command sets one for all nodes.'],
  ['first start', 'It is shared, and only set when the cluster is created.'],
  ['at start', 'It needs a restart of the node.'],
];

const becomeShared = ['requirepass', 'notify-keyspace-events'];

const otherTitles = ['Options of a node', 'Conditions', 'Without an effect', 'Not supported'];

/** Writes multiples of 1024 with the largest unit that fits. */
function withUnits(text: string): string {
  return text.replace(/\d{4,}/g, (digits) => {
    const power = [3, 2, 1].find((each) => Number(digits) % 1024 ** each === 0);
    return power === undefined ? digits : `${Number(digits) / 1024 ** power}${' kmg'[power]}b`;
  });
}

/** Takes the valid values from the error for an invalid one, if it has a list or a range. */
function valuesOf({ schema }: Setting): string {
  const message = schema.safeParse('?').error?.issues[0]?.message ?? '';
  const [, words] = /^must be one of (.*)/.exec(message) ?? [];
  if (words !== undefined) return words.split(', ').map(code).join(', ');
  const [, kind, min, max, unit] =
    /^must be a (size|whole number) from (\S+) to (\d+)(?: \((\w+)\))?/.exec(message) ?? [];
  if (kind === undefined) return '';
  // A maximum of two billion or more only guards the arithmetic.
  const range = Number(max) >= 2 ** 31 - 1 ? `${min} or more` : `${min} to ${max}`;
  const auto = schema.safeParse('auto').success ? ', or `auto`' : '';
  return kind === 'size'
    ? `size, ${withUnits(range)}${auto}`
    : `${range}${unit ? ` (${unit})` : ''}`;
}

function rowOf(setting: Setting): string[] {
  const { name, live, clusterWide, doc } = setting;
  const ofNode = becomeShared.includes(name) ? 'becomes shared' : live ? 'live' : 'at start';
  const change = clusterWide ? (live ? 'shared' : 'first start') : ofNode;
  const byDefault = setting.default === '' ? 'empty' : code(withUnits(setting.default));
  const meaning = `${plain(doc)} ${settingNotes[name] ?? ''}`.trim();
  return [code(name), byDefault, valuesOf(setting), change, meaning];
}

export function settingsPage(): string {
  const unknown = Object.keys(settingNotes).filter(
    (name) => !settingsTable.some((setting) => setting.name === name),
  );
  if (unknown.length > 0) throw new Error(`notes for unknown settings: ${unknown.join(', ')}`);
  const [options, conditions, withoutEffect, unsupported] = otherTitles;
  return page('Settings', [
    intro,
    table(['change', 'meaning'], changes),
    contents([...settingGroups.map(({ title }) => title), ...otherTitles]),
    ...settingGroups.flatMap(({ title, settings }) => [
      `## ${title}`,
      table(
        ['setting', 'default', 'values', 'change', 'meaning'],
        settings.filter(({ isSupported }) => isSupported).map(rowOf),
      ),
    ]),
    `## ${options}`,
    'These are flags of [`tgcache-node start`](command-line.md#start), such as `--zone`. They ' +
      'can also be\nin the environment and in the file, and change only with a restart.',
    table(
      ['option', 'value', 'meaning'],
      nodeOptions.map(({ name, value, doc }) => [code(name), code(value), plain(doc)]),
    ),
    `## ${conditions}`,
    relations.map(({ text }) => `- ${text}.`).join('\n'),
    `## ${withoutEffect}`,
    '`CONFIG SET` accepts these settings of Redis, as scripts set them and their purpose is ' +
      'fulfilled\nwithout them. A value that would promise more than a node can do is refused ' +
      'with the reason.',
    namesWithoutEffect.map(code).sort().join(', '),
    `## ${unsupported}`,
    'These settings are known, and must keep their default.',
    table(
      ['setting', 'reason'],
      settingsTable
        .filter(({ isSupported }) => !isSupported)
        .map(({ name, doc }) => [code(name), plain(doc)]),
    ),
  ]);
}
