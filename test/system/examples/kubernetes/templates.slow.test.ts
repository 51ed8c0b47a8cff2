/** What the chart renders without a cluster. `npm run manifest` writes the plain manifest here. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parse, parseAllDocuments, stringify } from 'yaml';
import { autoMaxmemory } from '../../../../src/node/memory/plan.js';
import { settingsTable } from '../../../../src/settings/settings-table.js';
import { version } from '../../../../src/version.js';
import { chart, openWithHelm } from '../../../harness/deployment/control-plane.js';
import { root, type Sandbox } from '../../../harness/deployment/sandbox.js';
import { needs } from '../../../harness/processes/tools.js';

let box: Sandbox;
beforeAll(async () => {
  box = await openWithHelm();
});
afterAll(() => box.close());

const render = (flags: string) => box.run(`helm template tgcache ${chart} ${flags}`);

async function renderMonitoring(kind: string) {
  const text = await render('--set monitoring.enabled=true,backup.remote=s:b,backup.secret=s');
  return parseAllDocuments(text)
    .map((each) => each.toJS())
    .find((each) => each.kind === kind);
}

it('passes the linter, and has the version of the program', async () => {
  await box.run(`helm lint --strict ${chart}`);
  expect(parse(box.read(`${chart}/Chart.yaml`))).toMatchObject({ version, appVersion: version });
});

it('is the source of the plain manifest', async () => {
  const text = (await render('--set existingSecret=tgcache')).replace(/^(# Source: .*)?\n/gm, '');
  const head = '# `npm run manifest` writes this file from the chart. Edit only a copy of it.';
  await expect(`${head}\n${text}\n`).toMatchFileSnapshot(`${root}/${chart}/../tgcache.yaml`);
});

it.each([
  ['voters=4', /schema.*voters/s],
  ['replicas=5', /schema.*replicas/s],
  ['shards=0', /schema.*shards/s],
  ['memory=2gb', /schema.*memory/s],
  ['backup.remote=s3://bucket', /schema.*remote/s],
  ['backup.keep=0', /schema.*keep/s],
  ['memory=16Gi', /disk: 10Gi is less than the 12440 MiB/],
  ['podLabels.app=shop', /managed by the chart/],
  ['memory=511Mi', /at least 512Mi/],
  ['backup.remote=store:bucket', /needs backup.secret/],
  ['restore.from=monday', /needs backup.remote/],
  ['settings.data-dir=/scratch', /managed by the chart/],
])('refuses %s', async (values, error) => {
  await expect(render(`--set ${values}`)).rejects.toThrow(error);
});

it('passes settings as a node reads them', async () => {
  box.write(
    'values.yaml',
    'settings: { cluster-enabled: no, maxmemory: 100000000, tls-auth-clients-user: off }',
  );
  const text = await render('--values values.yaml');
  expect(text).toContain('TGCACHE_CLUSTER_ENABLED, value: "no"');
  expect(text).toContain('TGCACHE_TLS_AUTH_CLIENTS_USER, value: "off"');
  expect(text.match(/TGCACHE_MAXMEMORY.*"/g)).toEqual(['TGCACHE_MAXMEMORY, value: "100000000"']);
});

it('knows the shared settings of a node', () => {
  const shared = settingsTable.filter(
    ({ name, clusterWide }) => clusterWide || name === 'notify-keyspace-events',
  );
  expect(parse(box.read(`${chart}/files/shared-settings.yaml`))).toEqual(
    Object.fromEntries(shared.map((each) => [each.name, each.default])),
  );
});

it.each([0.5, 1.5, 16])(
  'needs a disk for the keys that %d GiB hold, unless told otherwise',
  async (size) => {
    const held = autoMaxmemory({ limitBytes: size * 2 ** 30, ioProcesses: 0 });
    await render(`--set memory=${size}Gi,disk=${held}`);
    await render(`--set memory=${size}Gi,disk=1M,allowSmallDisk=true`);
    await expect(render(`--set memory=${size}Gi,disk=${held - 1}`)).rejects.toThrow(
      'allowSmallDisk',
    );
  },
);

it('needs a larger disk with a small memory reserve', async () => {
  const held = autoMaxmemory({ limitBytes: 2 ** 29, ioProcesses: 0, hasSmallReserve: true });
  const values = '--set memory=512Mi,settings.memory-reserve=small';
  await render(`${values},disk=${held}`);
  await expect(render(`${values},disk=${held - 1}`)).rejects.toThrow('allowSmallDisk');
});

it('warns in its notes about a disk that a full node would fill up', async () => {
  const neededBytes = 2 * autoMaxmemory({ limitBytes: 2 ** 30, ioProcesses: 0 }) + 128 * 2 ** 20;
  const notesFor = (disk: number) =>
    box.run(`helm install tgcache ${chart} --dry-run=client --set memory=1Gi,disk=${disk}`);
  expect(await notesFor(neededBytes - 1)).toContain('is too small for the 494 MiB of keys');
  expect(await notesFor(neededBytes)).not.toContain('is too small');
});

it('adapts the pods of nodes and jobs, and names and labels all objects', async () => {
  const placement = {
    priorityClassName: 'high',
    affinity: { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [] } },
    topologySpreadConstraints: [{ maxSkew: 1, labelSelector: { matchLabels: { a: 'b' } } }],
  };
  box.write(
    'values.yaml',
    stringify({
      ...placement,
      fullnameOverride: 'own',
      resources: { limits: { cpu: '250m' } },
      securityContext: { readOnlyRootFilesystem: false },
      podSecurityContext: { runAsUser: 1_000_630_000 },
      podAnnotations: { scrape: false },
      podLabels: { tier: 1 },
      commonLabels: { team: 'shop' },
      serviceAccount: { create: true },
      monitoring: { enabled: true },
      backup: { remote: 's:b', secret: 's' },
      restore: { from: 'monday' },
    }),
  );
  const objects = parseAllDocuments(await render('--values values.yaml')).map((each) =>
    each.toJS(),
  );
  for (const { metadata } of objects)
    expect(metadata).toMatchObject({
      name: expect.stringMatching(/^own/),
      labels: { team: 'shop' },
    });
  const pods = objects.flatMap(({ spec }) => (spec?.jobTemplate?.spec ?? spec)?.template ?? []);
  expect(pods).toHaveLength(3);
  for (const { metadata, spec } of pods) {
    expect(metadata).toMatchObject({
      labels: { tier: '1', team: 'shop' },
      annotations: { scrape: 'false' },
    });
    expect(spec).toMatchObject({
      ...placement,
      serviceAccountName: 'own',
      securityContext: { runAsUser: 1_000_630_000, runAsNonRoot: true },
    });
    for (const container of [...spec.containers, ...(spec.initContainers ?? [])]) {
      expect(container).toMatchObject({
        securityContext: { readOnlyRootFilesystem: false },
        resources: {
          limits: { cpu: '250m' },
          requests: { cpu: expect.stringMatching(/^(100|250)m$/) },
        },
      });
    }
  }
});

it('limits the dashboard to its own release', async () => {
  const text = (await renderMonitoring('ConfigMap')).data['default-tgcache.json'];
  const metrics = box.read('examples/grafana/tgcache.json').match(/tgcache_\w+/g);
  expect(text.match(/tgcache_\w+(?=\{job=\\"default\/tgcache)/g)).toEqual(metrics);
});

it('has alerts for its own nodes and for failed uploads', async () => {
  needs('promtool');
  box.write('rules.yaml', stringify((await renderMonitoring('PrometheusRule')).spec));
  const cronJob = '{namespace="default", cronjob="tgcache-backup"}';
  const job = 'namespace="default", job_name="tgcache-backup-1"';
  const up = (node: number) => `up{job="default/tgcache", instance="${node}"}`;
  const leader = 'tgcache_raft_leader{job="default/tgcache"}';
  const active = `kube_cronjob_status_active${cronJob}`;
  const success = `kube_cronjob_status_last_successful_time${cronJob}`;
  const healthy = { [up(0)]: 1, [up(1)]: 1, [up(2)]: 1, [leader]: 1, [active]: 0 };
  const failed = {
    [`kube_job_status_start_time{${job}}`]: 100,
    [`kube_job_failed{${job}, condition="true"}`]: 1,
  };
  const cases: [series: object, ...alerts: string[]][] = [
    [{ 'up{job="other/tgcache"}': 0 }],
    [{ [up(2)]: 0 }, 'NodeDown'],
    [{ [up(2)]: '_' }, 'PodMissing'],
    [{ [leader]: 0, 'tgcache_raft_leader{job="other/tgcache"}': 1 }, 'NoLeader'],
    [failed, 'UploadFails'],
    [{ ...failed, [success]: 50, [active]: 1 }, 'UploadFails'],
    [{ ...failed, [success]: 150 }],
    [{ [active]: '_' }, 'UploadFails'],
  ];
  const tests = cases.map(([changes, ...alerts]) => ({
    interval: '1m',
    input_series: Object.entries({ ...healthy, ...changes }).map(([series, value]) => ({
      series,
      values: `${value}x10`,
    })),
    promql_expr_test: [
      {
        expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
        eval_time: '10m',
        exp_samples: alerts.map((name) => ({ labels: `{alertname="Tgcache${name}"}`, value: 1 })),
      },
    ],
  }));
  box.write('tests.yaml', stringify({ rule_files: ['rules.yaml'], tests }));
  expect(await box.run('promtool test rules tests.yaml')).toContain('SUCCESS');
});
