/** Installs and upgrades the Helm chart on a real kubelet. */
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { TypedPage } from '../../docs/typed-page.js';
import { apply, enterNamespace, openWithHelm } from '../../harness/deployment/control-plane.js';
import type { Sandbox } from '../../harness/deployment/sandbox.js';
import { firstStage, startDocker } from '../../harness/vm/engine.js';
import { reportFailures } from '../../harness/vm/failures.js';
import { eventually, Guest } from '../../harness/vm/guest.js';
import {
  Ledger,
  noDamage,
  type Server,
  untilServing,
  withServer,
} from '../../harness/vm/ledger.js';
import { loadImages, startNode, startServers } from './kubernetes-node.js';

const page = TypedPage.read('examples/kubernetes/README.md');
const pods = ['tgcache-0', 'tgcache-1', 'tgcache-2'];
/** All three pods have to fit on one small machine. */
const values = { cpu: '100m', memory: '512Mi', affinity: { podAntiAffinity: {} } };

let box: Sandbox;
let guest: Guest;
let service: Server;
let ledger: Ledger;

function volumeFor(name: string): object {
  const anyNode = [{ key: 'kubernetes.io/hostname', operator: 'Exists' }];
  const spec = {
    capacity: { storage: '10Gi' },
    accessModes: ['ReadWriteOnce'],
    local: { path: `/srv/${name}` },
    nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: anyNode }] } },
  };
  return { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec };
}

beforeAll(async () => {
  // The certificates must be older than the guest, whose clock may fall behind.
  box = await openWithHelm({ sharesNetwork: true });
  guest = await Guest.start();
  await startDocker(guest);
  await guest.run(`${page.take('docker build')} --build-context build=${firstStage}`);
  await guest.run('docker tag tgcache:local tgcache:next');
  await loadImages(guest, 'tgcache:local', 'tgcache:next');
  await startServers(box);
  await startNode(guest, box);
  await enterNamespace(box, 'cache');
  for (const name of ['disk-a', 'disk-b', 'disk-c']) {
    await guest.run(`mkdir /srv/${name}`);
    await apply(box, volumeFor(name));
  }
});
afterAll(() => Promise.all([guest?.close(), box?.close()]));
reportFailures(() => guest, 'journalctl -n 20 -u kubelet; tail -n 20 /var/log/containers/*');
afterEach(async ({ task }) => {
  if (task.result?.state !== 'fail') return;
  console.error((await box.attempt('kubectl get pods,events; tail -n 5 dns.log')).stdout);
});

const get = (what: string, fields: string) =>
  box.run(`kubectl get ${what} -o 'jsonpath=${fields}'`);
const ofPods = async (field: string) =>
  (await get('pods --selector app=tgcache', `{.items[*].${field}}`)).split(' ');
const statusCommand = page.take('cluster status');

it('installs the chart, and serves clients through the Service', async () => {
  box.write('values.yaml', JSON.stringify(values));
  await box.run(`${page.take('helm install')} --values values.yaml --timeout 30m`);
  const password = atob(await get('secret tgcache', '{.data.password}'));
  service = { host: await get('service tgcache', '{.spec.clusterIP}'), port: 7001, password };
  ledger = new Ledger([service, service, service], { pauseMs: 1000 });
  await untilServing(service);
  const status = await box.run(statusCommand);
  expect(status.match(/^tgcache-\d +(leader|follower) /gm)).toHaveLength(3);
});

it("replaces the leader's pod at a new address, and loses no write", async () => {
  const [leader] = /^tgcache-\d(?= +leader )/m.exec(await box.run(statusCommand))!;
  const before = await get(`pod ${leader}`, '{.status.podIP}');
  await ledger.during(async () => {
    await ledger.advance(20);
    await box.run(`kubectl delete pod ${leader}`);
    await ledger.advance(20);
    const ready = `kubectl wait pod/${leader} --for=condition=Ready --timeout=60s`;
    await eventually('the new pod', () => box.run(ready));
  });
  const host = await get(`pod ${leader}`, '{.status.podIP}');
  expect(host).not.toBe(before);
  expect(await ledger.check({ ...service, host })).toEqual(noDamage);
});

it('upgrades all pods under writes, and loses none', async () => {
  const settings = { 'keep-prefixes': 'ledger:' };
  box.write('values.yaml', JSON.stringify({ ...values, image: 'tgcache:next', settings }));
  const before = ledger.count;
  await ledger.during(() => box.run(page.take('helm upgrade')));
  expect(ledger.count - before).toBeGreaterThan(20);
  expect(await ofPods('spec.containers[0].image')).toEqual(pods.map(() => 'tgcache:next'));
  expect(await ofPods('status.containerStatuses[0].restartCount')).toEqual(pods.map(() => '0'));
  for (const host of await ofPods('status.podIP')) {
    expect(await ledger.check({ ...service, host })).toEqual(noDamage);
  }
  const prefixes = await withServer(service, (redis) => redis.config('GET', 'keep-prefixes'));
  expect(prefixes).toEqual(['keep-prefixes', 'ledger:']);
});
