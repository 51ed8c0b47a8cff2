/** Generates docs/reference/findings-and-alerts.md from the checks and the rules for Prometheus. */

import { readFileSync } from 'node:fs';
import { healthChecks, noticeNames, problemNames } from '../../../src/group/health-checks.js';
import { compiled } from '../../harness/processes/shared/compiled.js';
import { referencePage, ruleOf } from './alert-rules.js';
import { type Alert, alerts } from './alerts.js';
import { code, page, table } from './markdown.js';

const intro = `This page explains what to do about each finding and alert. A finding is a problem
that a node has detected. Findings appear in the console, the log and \`INFO findings\`. Alerts come
from Prometheus, using the thresholds in [alerts.yml](../../examples/prometheus/alerts.yml).

To see the affected node and the exact cause, put the password in \`TGCACHE_REQUIREPASS\` and run
\`tgcache-node cluster status --connect HOST:PORT\`. Then look up the alert or finding below.
Commands in the table, such as \`cluster verify\`, are also \`tgcache-node\` commands.`;

const noticeIntro = `A notice points out something that may need your attention.
Notices appear in \`cluster status\`, the console and \`INFO notices\`. They don't
trigger alerts.`;

/** Returns the example's alerts, and those that only the chart has. */
function allAlerts(): Alert[] {
  const all = [...alerts];
  const template = compiled('../examples/kubernetes/chart/templates/monitoring.yaml');
  const ofChart = readFileSync(template, 'utf8').matchAll(
    /- alert: (\w+)[\s\S]*?summary: (.*)\s+action: (.*)\s+manual: (.*)/g,
  );
  for (const [, alert = '', summary = '', action = '', manual = ''] of ofChart) {
    if (all.some((each) => each.alert === alert)) continue;
    all.push({ alert, expr: '', severity: 'critical', summary, action, manual });
  }
  return all.sort((a, b) => a.alert.localeCompare(b.alert, 'en'));
}

function asSentence(summary: string): string {
  const text = summary.replace('{{ $labels.instance }}', 'a node').replace(' of {{ $job }}', '');
  if (text.includes('{{')) throw new Error(`this summary has an unknown variable: ${summary}`);
  return `${text[0]!.toUpperCase()}${text.slice(1)}.`;
}

/** Returns a sentence with a link to a page of the manual, unless that is this page. */
function linkTo(manual: string): string {
  if (manual === referencePage) return '';
  const [, title] = /^# (.*)/.exec(readFileSync(compiled(`../${manual.split('#')[0]}`), 'utf8'))!;
  return ` See [${title}](${manual.replace('docs/', '../')}).`;
}

const meaningOf = (check: keyof typeof healthChecks) =>
  healthChecks[check].meaning.replaceAll('](docs/', '](../');

function rowsOf(alert: Alert): string[][] {
  const { summary, action, manual } = ruleOf(alert).annotations;
  const [name, guide] = [code(alert.alert), linkTo(manual)];
  if (alert.checks === undefined) return [[name, '', asSentence(summary), action + guide]];
  return alert.checks.map((check) => [
    name,
    code(check),
    meaningOf(check),
    (alert.action ?? healthChecks[check].remedy) + guide,
  ]);
}

export function findingsPage(): string {
  const rows = allAlerts().flatMap(rowsOf);
  const withoutAlert = problemNames
    .filter((check) => !alerts.some(({ checks }) => checks?.includes(check)))
    .map((check) => ['', code(check), meaningOf(check), healthChecks[check].remedy]);
  return page('Findings and alerts', [
    intro,
    table(['alert', 'finding', 'what is wrong', 'what to do'], [...rows, ...withoutAlert]),
    '## Notices',
    noticeIntro,
    table(
      ['notice', 'meaning'],
      noticeNames.map((name) => [code(name), meaningOf(name)]),
    ),
  ]);
}
