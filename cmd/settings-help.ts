/** The option `--set`, and the list of settings in `--help`. */
import { type Command, Option } from 'commander';
import { settingsTable } from '../src/settings/settings-table.js';

/** Creates the `--set NAME=VALUE` option, which can be repeated. */
export function settingOption(text: string): Option {
  return new Option('--set <NAME=VALUE>', text)
    .argParser((value: string, before: readonly string[]) => [...before, value])
    .default([], 'none');
}

/** Formats the list of settings in the same style as Commander's list of options. */
export function settingsHelp(command: Command): string {
  const help = command.createHelp();
  const { getOutHelpWidth } = command.configureOutput();
  help.prepareContext({ helpWidth: getOutHelpWidth?.() ?? 80 });
  const settings = settingsTable.filter(({ isSupported }) => isSupported);
  const width = Math.max(...settings.map(({ name }) => name.length));
  const items = settings.map(({ name, doc, default: byDefault }) => {
    const text = byDefault === '' ? doc : `${doc} (default: ${byDefault})`;
    return help.formatItem(name, width, text, help);
  });
  return ['', 'Settings:', ...items].join('\n');
}
