/** Defines `tgcache-node shard check`, and prints its findings. */
import type { Command } from 'commander';
import { CommandError } from '../src/admin/command-error.js';
import { checkForShards } from '../src/admin/shards/check.js';
import { type CheckReport, type Finding, isRemark } from '../src/admin/shards/check-report.js';
import { type JsonOptions, nodesOf } from './connection-options.js';
import { wholeNumber } from './option-values.js';
import { print, terminal } from './terminal.js';

const titles: Readonly<Record<string, string>> = {
  command:
    'Commands whose keys are in different slots. Give the keys the same hash tag, or split ' +
    'the command',
  transaction: 'Transactions whose keys are in different slots. Give the keys the same hash tag',
  script:
    'Scripts that use keys outside the slot of their KEYS. Pass all keys, with the same hash tag',
  refused: "Commands that shards don't support",
  client: "Clients that haven't requested the slot map. Switch them to cluster mode",
  user: "Users that can't request the slot map. Add +cluster|slots +cluster|shards +cluster|nodes",
  index: "Search indexes whose name and prefixes don't share a hash tag. Recreate them",
  link: 'Linked keys. Shards cannot have links',
  setting: "Nodes with a setting that shards don't support",
  'one-shard':
    'Commands that keep working, but only cover one shard unless the client sends them to ' +
    'every shard',
};

export function addCheckCommand(command: Command): void {
  command
    .option('--seconds <N>', 'how long to watch', wholeNumber(1, 7 * 86_400), 60)
    .action(async (options: JsonOptions & { seconds: number }) => {
      const report = await checkForShards(nodesOf(options), options.seconds, terminal());
      print(options.json ? JSON.stringify(report, null, 2) : reportText(report));
      // Remarks are about commands that keep working with shards, so they don't fail the check.
      const count = report.findings.filter((finding) => !isRemark(finding)).length;
      const problems = [
        count > 0 && `${count} of the findings would stop working with shards`,
        report.isCut &&
          'there were more findings or clients than a node can record, so some are missing',
        report.missedNodes.length > 0 &&
          `these nodes could not be watched for the whole period: ${report.missedNodes.join(', ')}`,
      ].filter((problem) => problem !== false);
      if (problems.length > 0) throw new CommandError(problems.join('\n  '));
      if (!options.json) print('Found nothing that would stop working with shards');
    });
}

function reportText(report: CheckReport & { readonly seconds: number }): string {
  const kinds = new Set([...Object.keys(titles), ...report.findings.map(({ kind }) => kind)]);
  const sections = [...kinds].map((kind) => [
    titles[kind] ?? kind,
    ...report.findings.filter((finding) => finding.kind === kind).map(findingText),
  ]);
  sections.push(['Clients that appear to be in cluster mode', ...report.clusterClients]);
  const texts = sections
    .filter((lines) => lines.length > 1)
    .map(([title, ...lines]) => `${title}:\n${lines.map((line) => `  ${shown(line)}\n`).join('')}`);
  return [...texts, `Commands in ${report.seconds} s: ${report.commands}`].join('\n');
}

function findingText({ kind, what, client, count, example }: Finding): string {
  // Only findings from observed commands have a useful count. For the others, it is omitted.
  const isCounted = client !== '' || kind === 'script';
  const head = [isCounted && `${count} x`, what || (kind === 'client' && 'a command on keys')];
  const text = [...head, client && `from ${client}`].filter(Boolean).join(' ');
  return example === '' ? text : `${text}: ${example}`;
}

/**
 * Decodes a node's latin1 string as UTF-8 and escapes its control characters. The text comes from
 * clients, which must not be able to inject terminal escape sequences.
 */
function shown(text: string): string {
  const escaped = (char: string) => `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`;
  return Buffer.from(text, 'latin1')
    .toString()
    .replace(/\p{Cc}/gu, escaped);
}
