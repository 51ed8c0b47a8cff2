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

const intro = `This page lists every setting and its default. See
[Configuration](../operate/configuration.md) for where to set them and which units they accept.

The "change" column in each table tells you how a setting can be changed:`;

const changes = [
  ['live', '`CONFIG SET` changes it on the node that receives the command.'],
  [
    'shared',
    'The value is stored in the log and applies to all nodes. Change it with `CONFIG SET` ' +
      'on any node, or [restart a majority](../operate/configuration.md#edit-a-shared-setting) ' +
      'of the voters with a new value.',
  ],
  ['becomes shared', 'Each node has its own value, until a command sets one for all nodes.'],
  ['first start', 'The value is shared, and can only be set when the cluster is created.'],
  ['at start', 'Changing the value requires restarting the node.'],
];

const becomeShared = ['requirepass', 'notify-keyspace-events'];

const otherTitles = ['Node options', 'Conditions', 'Without an effect', 'Not supported'];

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
  const flags = nodeOptions.filter(({ value }) => value === 'yes|no').map(({ name }) => code(name));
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
    'You can also set the [options of `tgcache-node start`](command-line.md#start) in the ' +
      'environment or the configuration file, as in `zone: east`. There, the flags without a ' +
      `value (${flags.join(', ')}) take \`yes\` or \`no\`. Changing an option requires a restart.`,
    `## ${conditions}`,
    relations.map(({ text }) => `- ${text}.`).join('\n'),
    `## ${withoutEffect}`,
    "tgcache doesn't need these Redis settings, but `CONFIG SET` accepts them so that " +
      "existing scripts keep working. If a value would promise something that the node can't " +
      'deliver, the error explains why it was refused.',
    namesWithoutEffect.map(code).sort().join(', '),
    `## ${unsupported}`,
    'These settings are recognized, but must be left at their defaults.',
    table(
      ['setting', 'reason'],
      settingsTable
        .filter(({ isSupported }) => !isSupported)
        .map(({ name, doc }) => [code(name), plain(doc)]),
    ),
  ]);
}
