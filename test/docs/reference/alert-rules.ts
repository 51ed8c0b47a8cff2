/** Generates examples/prometheus/alerts.yml from the alerts and the table of health checks. */
import { Document } from 'yaml';
import { healthChecks, type ProblemName } from '../../../src/group/health-checks.js';
import { type Alert, alerts } from './alerts.js';

export const referencePage = 'docs/reference/findings-and-alerts.md';

const header = [
  '`npm run docs` writes this file. To change the rules for your cluster, edit a copy.',
  '`critical`: clients are affected, or will be if one more node is lost.',
  '`warning`: look at it today.',
  "`tgcache_findings` has the nodes' own checks, which the console and `cluster status` show too.",
  '`action` is the remedy, and `manual` its page in the clone or the installed package.',
];

function anyFindingOf(checks: readonly ProblemName[]): string {
  return `tgcache_findings{check${checks.length > 1 ? '=~' : '='}"${checks.join('|')}"} > 0`;
}

export function ruleOf({ alert, checks, expr, severity, summary, action, manual, ...rest }: Alert) {
  if (checks === undefined && (expr === undefined || action === undefined))
    throw new Error(`${alert} has no checks, so it needs an expression and an action`);
  return {
    alert,
    expr: expr ?? anyFindingOf(checks!),
    for: rest.for,
    labels: { severity },
    annotations: {
      summary,
      action: action ?? healthChecks[checks![0]!].remedy,
      manual: manual ?? referencePage,
    },
  };
}

export function alertRules(): string {
  const document = new Document();
  const rules = alerts.map((alert) => {
    const rule = document.createNode(ruleOf(alert));
    if (alert.comment !== undefined) rule.commentBefore = ` ${alert.comment}`;
    return rule;
  });
  document.contents = document.createNode({ groups: [{ name: 'tgcache', rules }] });
  return header.map((line) => `# ${line}\n`).join('') + document.toString({ lineWidth: 0 });
}
