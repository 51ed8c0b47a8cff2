/** Writes metrics in Prometheus's text format. */
import type { Labels } from './metric.js';

export const metricsContentType = 'text/plain; version=0.0.4; charset=utf-8';

export interface Series {
  /** Follows the family's name, as `_bucket` does in a histogram. */
  readonly suffix?: string;
  readonly labels: Labels;
  readonly value: number;
}

export interface MetricFamily {
  readonly name: string;
  readonly help: string;
  readonly type: string;
  readonly series: readonly Series[];
}

const escaped = (text: string) => text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');

function lineOf(name: string, { suffix = '', labels, value }: Series): string {
  const pairs = Object.entries(labels).map(
    ([label, text]) => `${label}="${escaped(String(text)).replaceAll('"', '\\"')}"`,
  );
  const number = String(value)
    .replace(/^Infinity/, '+Inf')
    .replace('Infinity', 'Inf');
  return `${name}${suffix}${pairs.length === 0 ? '' : `{${pairs.join()}}`} ${number}\n`;
}

export function metricsText(families: readonly MetricFamily[]): string {
  const textOf = ({ name, help, type, series }: MetricFamily) =>
    `# HELP ${name} ${escaped(help)}\n# TYPE ${name} ${type}\n` +
    series.map((each) => lineOf(name, each)).join('');
  return families.map(textOf).join('\n');
}
