/**
 * Makes the guest the only node of a Kubernetes cluster. The control plane and the DNS server run
 * on the host, where they are much faster.
 */

import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { startControlPlane } from '../../harness/deployment/control-plane.js';
import type { Sandbox } from '../../harness/deployment/sandbox.js';
import { coreDns, kubernetes, needs } from '../../harness/processes/tools.js';
import { eventually, type Guest, hostAddress } from '../../harness/vm/guest.js';
import { guestAddresses } from '../../harness/vm/images.js';

const [nodeAddress] = guestAddresses;
const serviceRange = '10.96.0.0/24';
const podRange = '10.244.0.0/24';

export async function startServers(box: Sandbox): Promise<void> {
  needs('coredns');
  await startControlPlane(box, {
    serviceRange,
    bindAddress: '0.0.0.0',
    apiFlags: '--kubelet-preferred-address-types InternalIP',
    // An emulated guest's clock is slow, so its heartbeats are far apart.
    controllerFlags: '--node-monitor-grace-period 1h --flex-volume-plugin-dir plugins',
  });
  await box.start('scheduler', [
    `'${kubernetes}/kube-scheduler' --kubeconfig kubeconfig --secure-port 0 --leader-elect=false`,
  ]);
  // These two settings only apply to the tests' network namespace.
  writeFileSync('/proc/sys/net/ipv4/ip_unprivileged_port_start', '0');
  for (const range of [serviceRange, podRange]) {
    execFileSync('ip', ['route', 'replace', range, 'via', nodeAddress]);
  }
  // The TTL and the cache are those of kubeadm's default configuration.
  const plugins = `kubernetes cluster.local {\nkubeconfig ${box.dir}/kubeconfig test\nttl 30\n}`;
  box.write('Corefile', `. {\nbind ${hostAddress}\n${plugins}\ncache 30\n}\n`);
  await box.start('dns', [`'${coreDns}' -conf Corefile`]);
}

/** Moves these images from Docker to containerd, as `kind load` would, and stops Docker. */
export async function loadImages(guest: Guest, ...names: string[]): Promise<void> {
  const sleep = `ENTRYPOINT ["/bin/busybox", "sleep", "1000000"]`;
  await guest.run(`tar -cC /usr bin/busybox | docker import --change '${sleep}' - pause:local
    docker save pause:local ${names.join(' ')} | ctr --namespace k8s.io images import -
    systemctl stop docker.socket docker
    iptables -P FORWARD ACCEPT`);
}

export async function startNode(guest: Guest, box: Sandbox): Promise<void> {
  const config = JSON.parse(await box.run('kubectl config view --flatten --output json'));
  const address = { server: `https://${hostAddress}:6443`, 'tls-server-name': '127.0.0.1' };
  Object.assign(config.clusters[0].cluster, address);
  const ipam = { type: 'host-local', subnet: podRange };
  const bridge = { type: 'bridge', isDefaultGateway: true, hairpinMode: true, ipam };
  const files = {
    '/etc/kubernetes/config': config,
    '/etc/cni/net.d/pods.conflist': { cniVersion: '1.0.0', name: 'pods', plugins: [bridge] },
    '/etc/kubernetes/kubelet.json': {
      apiVersion: 'kubelet.config.k8s.io/v1beta1',
      kind: 'KubeletConfiguration',
      // Only the tests can reach the guest.
      authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
      authorization: { mode: 'AlwaysAllow' },
      clusterDNS: [hostAddress],
      clusterDomain: 'cluster.local',
    },
  };
  for (const [file, value] of Object.entries(files)) await guest.write(file, JSON.stringify(value));
  await guest.write(
    '/etc/containerd/config.toml',
    `version = 2
    [plugins."io.containerd.grpc.v1.cri"]
    sandbox_image = "pause:local"
    cni.bin_dir = "/usr/lib/cni"\n`,
  );
  const login = '--kubeconfig /etc/kubernetes/config';
  await guest.run(`modprobe br_netfilter
    sysctl -q net.ipv4.ip_forward=1
    ip route add ${serviceRange} dev eth0
    systemctl restart containerd
    systemd-run --unit kubelet kubelet ${login} --config /etc/kubernetes/kubelet.json \\
      --node-ip ${nodeAddress} --housekeeping-interval 60s
    systemd-run --unit kube-proxy kube-proxy ${login} --cluster-cidr ${podRange}`);
  const ready = 'kubectl wait node/guest --for=condition=Ready --timeout=60s';
  await eventually('the node to be ready', () => box.run(ready));
}
