/** Generates docs/reference/findings-and-alerts.md from the checks and the rules for Prometheus. */

import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { type Check, remedies } from '../../../src/group/findings.js';
import { compiled } from '../../harness/processes/shared/compiled.js';
import { findingMeanings, notices, relatedFindings } from './finding-notes.js';
import { code, page, table } from './markdown.js';

interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly annotations: Readonly<Record<'summary' | 'action' | 'manual', string>>;
}

const intro = `This page explains what to do about each finding and alert. A finding is a problem
that a node has detected. Findings appear in the console, the log and \`INFO findings\`. Alerts come
from Prometheus, using the thresholds in [alerts.yml](../../examples/prometheus/alerts.yml).

To see the affected node and the exact cause, put the password in \`TGCACHE_REQUIREPASS\` and run
\`tgcache-node cluster status --connect HOST:PORT\`. Then look up the alert or finding below.
Commands in the table, such as \`cluster verify\`, are also \`tgcache-node\` commands.`;

const noticeIntro = `A notice points out something that may need your attention.
Notices appear in \`cluster status\`, the console and \`INFO notices\`. They don't
trigger alerts.`;

const readExample = (name: string) => readFileSync(compiled(`../examples/${name}`), 'utf8');

/** Returns the rules of the example, and those that only the chart has. */
function readRules(): Rule[] {
  const rules: Rule[] = parse(readExample('prometheus/alerts.yml')).groups[0].rules;
  const chart = readExample('kubernetes/chart/templates/monitoring.yaml');
  const ofChart = chart.matchAll(
    /- alert: (\w+)[\s\S]*?summary: (.*)\s+action: (.*)\s+manual: (.*)/g,
  );
  for (const [, alert = '', summary = '', action = '', manual = ''] of ofChart) {
    if (rules.some((rule) => rule.alert === alert)) continue;
    rules.push({ alert, expr: '', annotations: { summary, action, manual } });
  }
  return rules.sort((a, b) => a.alert.localeCompare(b.alert, 'en'));
}

function asSentence(summary: string): string {
  const text = summary.replace('{{ $labels.instance }}', 'a node').replace(' of {{ $job }}', '');
  if (text.includes('{{')) throw new Error(`this summary has an unknown variable: ${summary}`);
  return `${text[0]!.toUpperCase()}${text.slice(1)}.`;
}

/** Returns a sentence with a link to a page of the manual, unless that is this page. */
function linkTo(manual: string): string {
  if (manual === 'docs/reference/findings-and-alerts.md') return '';
  const [, title] = /^# (.*)/.exec(readFileSync(compiled(`../${manual.split('#')[0]}`), 'utf8'))!;
  return ` See [${title}](${manual.replace('docs/', '../')}).`;
}

function rowsOf({ alert, expr, annotations: { summary, action, manual } }: Rule): string[][] {
  const guide = linkTo(manual);
  const row = (check: Check | undefined, remedy: string) => [
    code(alert),
    check === undefined ? '' : code(check),
    check === undefined ? asSentence(summary) : findingMeanings[check],
    remedy + guide,
  ];
  const checks = /check=~?"([^"]+)"/.exec(expr)?.[1]?.split('|') as Check[] | undefined;
  if (checks === undefined) return [row(relatedFindings[alert], action)];
  return checks.map((check) => row(check, remedies[check]));
}

export function findingsPage(): string {
  const rules = readRules();
  const unknown = Object.keys(relatedFindings).filter(
    (name) => !rules.some(({ alert }) => alert === name),
  );
  if (unknown.length > 0) throw new Error(`notes for unknown alerts: ${unknown.join(', ')}`);
  const rows = rules.flatMap(rowsOf);
  const withoutAlert = (Object.keys(remedies) as Check[])
    .filter((check) => !rows.some(([, finding]) => finding === code(check)))
    .map((check) => ['', code(check), findingMeanings[check], remedies[check]]);
  return page('Findings and alerts', [
    intro,
    table(['alert', 'finding', 'what is wrong', 'what to do'], [...rows, ...withoutAlert]),
    '## Notices',
    noticeIntro,
    table(
      ['notice', 'meaning'],
      Object.entries(notices).map(([name, meaning]) => [code(name), meaning]),
    ),
  ]);
}
