/** Runs etcd, the API server and the controllers of Kubernetes in a sandbox. */

import { randomUUID } from 'node:crypto';
import { compiled } from '../processes/shared/compiled.js';
import { helm, kubernetes, needs } from '../processes/tools.js';
import { Sandbox } from './sandbox.js';

export const chart = 'examples/kubernetes/chart';
const server = 'https://127.0.0.1:6443';
const [ca, cert, key] = ['pki/ca.crt', 'pki/api.crt', 'pki/api.key'];

/** Returns a sandbox with helm, whose configuration names an API server that does not run yet. */
export async function openWithHelm({ sharesNetwork = false } = {}): Promise<Sandbox> {
  needs('helm');
  const box = await Sandbox.open({ sharesNetwork });
  box.link(helm);
  await box.run('tgcache-node certs --dir pki api=127.0.0.1');
  const token = randomUUID();
  const config = {
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': 'test',
    clusters: [{ name: 'test', cluster: { server, 'certificate-authority': ca } }],
    users: [{ name: 'test', user: { token } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
  };
  box.write('kubeconfig', JSON.stringify(config));
  Object.assign(box.env, { KUBECONFIG: `${box.dir}/kubeconfig`, API_TOKEN: token });
  return box;
}

/** The defaults suit the simulated kubelet, whose pods and Services have loopback addresses. */
const defaults = {
  serviceRange: '127.2.0.0/16',
  bindAddress: '127.0.0.1',
  apiFlags: '',
  controllerFlags:
    '--controllers statefulset,job,garbagecollector,pvc-protection,serviceaccount,resourcequota',
};

export async function startControlPlane(box: Sandbox, options = defaults): Promise<void> {
  needs('kubernetes');
  for (const name of ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kubectl']) {
    box.link(`${kubernetes}/${name}`);
  }
  const [clients, peers] = ['https://127.0.0.1:2379', 'http://127.0.0.1:2380'];
  await box.start('etcd', [
    `etcd --name test --data-dir etcd --initial-cluster test=${peers}`,
    `--listen-peer-urls ${peers} --initial-advertise-peer-urls ${peers}`,
    `--listen-client-urls ${clients} --advertise-client-urls ${clients}`,
    `--client-cert-auth --trusted-ca-file ${ca} --cert-file ${cert} --key-file ${key}`,
  ]);
  box.write('tokens', `${box.env.API_TOKEN},test,test,system:masters\n`);
  await box.start('api', [
    `kube-apiserver --bind-address ${options.bindAddress} --secure-port 6443 ${options.apiFlags}`,
    '--advertise-address 127.0.0.1 --endpoint-reconciler-type none',
    `--service-cluster-ip-range ${options.serviceRange}`,
    `--etcd-servers ${clients} --etcd-cafile ${ca} --etcd-certfile ${cert} --etcd-keyfile ${key}`,
    `--tls-cert-file ${cert} --tls-private-key-file ${key} --token-auth-file tokens`,
    `--anonymous-auth=false --authorization-mode RBAC --service-account-issuer ${server}`,
    `--service-account-key-file ${cert} --service-account-signing-key-file ${key}`,
  ]);
  await box.until('kubectl get --raw /readyz');
  for (const kind of ['PodMonitor', 'PrometheusRule']) await apply(box, definitionOf(kind));
  await box.start('controllers', [
    'kube-controller-manager --kubeconfig kubeconfig --bind-address 127.0.0.1 --secure-port 0',
    '--leader-elect=false',
    options.controllerFlags,
  ]);
}

/** From now on pods run, as processes. */
export function startKubelet(box: Sandbox): Promise<void> {
  const program = compiled('test/harness/deployment/kubelet.js');
  return box.start('kubelet', [`node '${program}' ${server}`], { NODE_EXTRA_CA_CERTS: ca });
}

/** Creates a namespace with the policy `restricted`, and makes it that of helm and kubectl. */
export async function enterNamespace(box: Sandbox, name: string): Promise<void> {
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
  await apply(box, { apiVersion: 'v1', kind: 'Namespace', metadata: { name, labels } });
  await box.run(`kubectl config set-context test --namespace ${name}`);
  await box.until('kubectl get serviceaccount default');
}

export function apply(box: Sandbox, object: object, flags = ''): Promise<string> {
  const line = `kubectl apply ${flags} --filename - <<<"$OBJECT"`;
  return box.run(line, { OBJECT: JSON.stringify(object) });
}

export function createSecret(box: Sandbox, name: string, stringData: object): Promise<string> {
  return apply(box, { apiVersion: 'v1', kind: 'Secret', metadata: { name }, stringData });
}

/** Defines a kind of the Prometheus Operator, without its schema. */
function definitionOf(kind: string): object {
  const [group, plural] = ['monitoring.coreos.com', `${kind.toLowerCase()}s`];
  const openAPIV3Schema = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
  const versions = [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema } }];
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope: 'Namespaced', names: { kind, plural }, versions },
  };
}
