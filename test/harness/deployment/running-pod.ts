/**
 * Runs one pod for kubelet.ts. A container is a process with a read-only root that has the programs
 * of this machine and the volumes of the pod. Its output goes to logs/POD.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, openSync, realpathSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ConfigMap, Container, Pod, Probe, Secret, Volume } from 'kubernetes-types/core/v1.js';
import { quote } from '../processes/shell.js';
import { imageVariables } from './image.js';
import { root, type Variables } from './sandbox.js';

export type Api = <T>(path: string, method?: string, body?: object) => Promise<T>;

const systemFolders = [
  '/usr',
  '/bin',
  '/lib',
  '/lib64',
  '/etc',
  '/dev',
  '/proc',
  path.resolve('bin'),
  root,
  realpathSync(`${root}/node_modules`),
  path.resolve(process.execPath, '../..'),
].filter(existsSync);

/** Replaces $(NAME) and $$ as Kubernetes does. */
const expand = (text: string, env: Variables) =>
  text.replace(/\$\$|\$\((\w+)\)/g, (all, name) => (name ? (env[name] ?? all) : '$'));

export class RunningPod {
  isReady = false;
  private isStopping = false;
  private readonly namespace: string;
  private readonly path: string;
  private readonly folders = new Map<string, string>();

  constructor(
    private readonly api: Api,
    readonly pod: Pod,
    readonly address: string,
  ) {
    this.namespace = `namespaces/${pod.metadata!.namespace}`;
    this.path = `${this.namespace}/pods/${pod.metadata!.name}`;
  }

  stop(): void {
    this.isStopping = true;
    this.isReady = false;
  }

  async run(): Promise<void> {
    const { name, uid } = this.pod.metadata!;
    const { volumes = [], initContainers = [], containers, restartPolicy } = this.pod.spec!;
    await this.api(`${this.path}/binding`, 'POST', { metadata: { name }, target: { name: 'one' } });
    for (const volume of volumes) this.folders.set(volume.name, await this.folderOf(volume));
    for (const container of initContainers) {
      while (!this.isStopping && (await this.runContainer(container)) !== 0) await sleep(1000);
    }
    while (!this.isStopping) {
      const code = await this.runContainer(containers[0]!);
      if (restartPolicy === 'Never') {
        await this.report(code === 0 ? 'Succeeded' : 'Failed', false);
        // The API server deletes a pod that has ended by itself.
        if (!this.isStopping) return;
      } else if (!this.isStopping) await this.report('Running', false).then(() => sleep(2000));
    }
    await this.api(this.path, 'DELETE', { gracePeriodSeconds: 0, preconditions: { uid } });
  }

  private async report(phase: string, isReady: boolean): Promise<void> {
    this.isReady = isReady && !this.isStopping;
    const lastTransitionTime = new Date().toISOString();
    const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime }];
    await this.api(`${this.path}/status`, 'PATCH', { status: { phase, conditions } });
  }

  private async runContainer(container: Container): Promise<number | null> {
    const env = await this.variablesOf(container);
    const command = container.command!.map((text) => expand(text, env));
    const child = this.spawnIn(container, command, env);
    const exit = once(child, 'exit');
    const { startupProbe, livenessProbe, readinessProbe, lifecycle } = container;
    const probes = [startupProbe, livenessProbe, readinessProbe].filter((probe) => !!probe);
    let isRunning = false;
    while (child.exitCode === null && child.signalCode === null && !this.isStopping) {
      // The pod becomes ready only if all its probes pass, so a wrong one fails the test.
      if (!this.isReady && probes.length > 0) {
        const results = await Promise.all(probes.map((probe) => this.passes(container, probe)));
        if (results.every(Boolean)) await this.report('Running', true);
        else if (results[0] && !isRunning) await this.report('Running', false);
        isRunning ||= results[0]!;
      }
      await sleep(300);
    }
    const preStop = lifecycle?.preStop?.exec?.command;
    if (this.isStopping && preStop) await once(this.spawnIn(container, preStop, env), 'exit');
    child.kill('SIGTERM');
    return (await exit)[0];
  }

  private passes({ ports }: Container, { httpGet }: Probe): Promise<boolean> {
    const port = ports!.find(({ name }) => name === httpGet!.port)!.containerPort;
    const target = { host: this.address, port, path: httpGet!.path, agent: false };
    return new Promise((resolve) => {
      (httpGet!.scheme === 'HTTPS' ? https : http)
        .get({ ...target, rejectUnauthorized: false })
        .on('response', (response) => resolve(response.resume().statusCode === 200))
        .on('error', () => resolve(false));
    });
  }

  /** Also writes the script exec/POD, which stands in for `kubectl exec`. */
  private spawnIn(container: Container, command: string[], env: Variables): ChildProcess {
    const { name, namespace } = this.pod.metadata!;
    const mounts = [
      ...systemFolders.map((folder) => [folder, folder]),
      ...container.volumeMounts!.map((each) => [this.folders.get(each.name), each.mountPath]),
    ];
    const script = [
      '#!/usr/bin/env -S unshare --mount sh -e',
      'mkdir -p image && mount -t tmpfs image image',
      `mkdir -p ${mounts.map(([, to]) => `'image${to}'`).join(' ')}`,
      ...mounts.map(([from, to]) => `mount --rbind '${from}' 'image${to}'`),
      `mount --bind hosts-${namespace} image/etc/hosts`,
      'mount -o remount,bind,ro image',
      `exec chroot image env -i ${Object.entries(env)
        .map(([key, value]) => `${key}=${quote(value)}`)
        .join(' ')} "$@"`,
    ];
    mkdirSync('exec', { recursive: true });
    writeFileSync(`exec/${name}`, script.join('\n'), { mode: 0o700 });
    const log = openSync(`logs/${name}`, 'a');
    const child = spawn(`exec/${name}`, command, { stdio: ['ignore', log, log] });
    closeSync(log);
    return child;
  }

  private async variablesOf(container: Container): Promise<Variables> {
    const env: Variables = { PATH: process.env.PATH!, HOME: '/' };
    for (const [name, value] of Object.entries(imageVariables())) {
      env[name] = value.replace(
        '[::]',
        this.address.includes(':') ? `[${this.address}]` : this.address,
      );
    }
    // A node would read this from its cgroup.
    env.TGCACHE_MEMORY_LIMIT = container.resources!.limits!.memory!;
    for (const { secretRef } of container.envFrom ?? []) {
      Object.assign(env, await this.secret(secretRef!.name!));
    }
    for (const { name, value = '', valueFrom } of container.env!) {
      const { fieldRef, secretKeyRef, configMapKeyRef } = valueFrom ?? {};
      let text: string | undefined = expand(value, env);
      if (fieldRef) text = this.pod.metadata![fieldRef.fieldPath.split('.')[1] as 'name'];
      if (secretKeyRef) text = (await this.secret(secretKeyRef.name!))[secretKeyRef.key];
      if (configMapKeyRef)
        text = (await this.configMap(configMapKeyRef.name!))[configMapKeyRef.key];
      if (text !== undefined) env[name] = text;
      else if (!(secretKeyRef ?? configMapKeyRef)?.optional)
        throw new Error(`${name} has no value`);
    }
    return env;
  }

  private async configMap(name: string): Promise<Variables> {
    const { items } = await this.api<{ items: ConfigMap[] }>(`${this.namespace}/configmaps`);
    return items.find(({ metadata }) => metadata!.name === name)?.data ?? {};
  }

  private async secret(name: string): Promise<Variables> {
    const { data = {} } = await this.api<Secret>(`${this.namespace}/secrets/${name}`);
    return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, atob(value)]));
  }

  /** A folder belongs to the uid of its claim or pod, so a new one of the same name is empty. */
  private async folderOf({ name, secret, persistentVolumeClaim: claim }: Volume): Promise<string> {
    const owner = claim
      ? await this.api<Pod>(`${this.namespace}/persistentvolumeclaims/${claim.claimName}`)
      : this.pod;
    const folder = `volumes/${owner.metadata!.uid}-${name}`;
    mkdirSync(folder, { recursive: true });
    for (const [key, text] of Object.entries(secret ? await this.secret(secret.secretName!) : {})) {
      writeFileSync(`${folder}/${key}`, text);
    }
    return folder;
  }
}
