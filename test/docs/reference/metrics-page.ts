/** Generates docs/reference/metrics.md from what a node answers at /metrics. */
import { pass, startCluster } from '../../harness/scenario/index.js';
import { code, contents, page, plain, table } from './markdown.js';

const intro = `This page lists the Prometheus metrics that each node serves at \`/metrics\` on its
HTTP port. Reading them requires the \`+info\` permission. To set up Prometheus and the alerts, see
[Production](../operate/production.md#alerts).

A metric has no samples on nodes where it doesn't apply. Metrics about the data only appear once a
node has caught up.`;

/** A metric belongs to the first section that matches its name. */
const sections: readonly (readonly [title: string, names: RegExp, intro?: string])[] = [
  ['Consensus and members', /^tgcache_(raft|lease|members|spare|replaced)/],
  [
    'Queues',
    /^tgcache_(queue|returned_jobs)/,
    'See [Queues](../develop/queues.md#metrics) for how to use these metrics.',
  ],
  ['Search', /^tgcache_search/],
  ['Shards', /^tgcache_shard/, 'Only leaders report on slot migrations and other shards.'],
  ['Links', /^tgcache_link/, 'Only the leader reports link metrics.'],
  ['Disk, backups and checks', /disk|backup|verify/],
  ['Clients and commands', /client|connection|command|error|input|output/],
  ['Keys and memory', /key|memory|expired|hits|misses/],
  ['Node', /./],
];

/** The labels of the metrics that have no sample in the scrape. */
const unseenLabels: readonly (readonly [names: RegExp, labels: readonly string[]])[] = [
  [/^tgcache_link_/, ['link']],
  [/^tgcache_relay_/, ['db', 'prefix']],
  [/^tgcache_certificate_/, ['use']],
  [/^tgcache_lease_wait/, ['holder']],
  [/^tgcache_(node_backup_age|verify_)/, []],
];

/** Returns the metrics of a leader that has done enough to have samples of most. */
export async function scrape(): Promise<string> {
  const { leader } = await startCluster({ nodes: 2 });
  await leader.command('TGCACHE', 'SHARD', 'ENABLE', 'a');
  await leader.command('XADD', 'events', '*', 'field', 'value');
  await leader.command('XGROUP', 'CREATE', 'events', 'mail', '0');
  await (await leader.pipe()).ask([['GET', 'events']]);
  await pass(10_000);
  return String((await leader.http('GET', '/metrics')).body);
}

function labelsOf(name: string, scraped: string): readonly string[] {
  const samples = scraped.match(new RegExp(`^${name}(_count)?[{ ].*`, 'gm'));
  if (samples !== null) return [...new Set(samples.join().match(/\w+(?==")/g))];
  const known = unseenLabels.find(([names]) => names.test(name));
  if (known === undefined) throw new Error(`${name} has no sample: add it to unseenLabels`);
  return known[1];
}

export function metricsPage(scraped: string): string {
  const metrics = [...scraped.matchAll(/^# HELP (\w+) (.*)\n# TYPE \1 (\w+)$/gm)]
    .map(([, name = '', help = '', type = '']) => ({ name, help, type }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const rowsOf = (title: string) =>
    metrics
      .filter(({ name }) => sections.find(([, names]) => names.test(name))![0] === title)
      .map(({ name, help, type }) => [
        code(name),
        type,
        labelsOf(name, scraped).map(code).join(', '),
        plain(help),
      ]);
  return page('Metrics', [
    intro,
    contents(sections.map(([title]) => title)),
    ...sections.flatMap(([title, , about = '']) => [
      `## ${title}`,
      about,
      table(['metric', 'type', 'labels', 'meaning'], rowsOf(title)),
    ]),
  ]);
}
