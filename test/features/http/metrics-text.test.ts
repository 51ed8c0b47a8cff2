import { expect, it } from 'vitest';
import { metricsText } from '../../../src/features/http/metrics-text.js';

it("keeps a key's name inside its label, and spells infinities as Prometheus does", () => {
  const series = [
    { labels: { queue: 'a"} 1\nb\\', db: 0 }, value: 1.5 },
    { suffix: '_sum', labels: {}, value: Number.POSITIVE_INFINITY },
    { labels: {}, value: Number.NEGATIVE_INFINITY },
  ];
  const families = [
    { name: 'm', help: 'One\ntwo.', type: 'gauge', series },
    { name: 'none', help: 'Empty.', type: 'counter', series: [] },
  ];
  expect(metricsText(families).split('\n')).toEqual([
    '# HELP m One\\ntwo.',
    '# TYPE m gauge',
    'm{queue="a\\"} 1\\nb\\\\",db="0"} 1.5',
    'm_sum +Inf',
    'm -Inf',
    '',
    '# HELP none Empty.',
    '# TYPE none counter',
    '',
  ]);
});
