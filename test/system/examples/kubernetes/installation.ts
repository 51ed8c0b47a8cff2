/** The steps that the tests with running pods share. */

import { afterEach, beforeEach, expect } from 'vitest';
import { TypedPage } from '../../../docs/typed-page.js';
import {
  enterNamespace,
  openWithHelm,
  startControlPlane,
  startKubelet,
} from '../../../harness/deployment/control-plane.js';
import type { Sandbox } from '../../../harness/deployment/sandbox.js';
import { compiled } from '../../../harness/processes/shared/compiled.js';
import { needs } from '../../../harness/processes/tools.js';

export const readPage = () => TypedPage.read('examples/kubernetes/README.md');
export type Mode = 'plain' | 'cluster' | 'sentinel';

/** Gives each test of the file a Kubernetes of its own, with the namespace `cache`. */
export class Installation {
  box!: Sandbox;
  /** The Service to which applications connect, with its namespace. */
  service = '';

  constructor() {
    beforeEach(async () => {
      this.service = 'tgcache.cache';
      needs('redis-cli', 'curl');
      this.box = await openWithHelm();
      await startControlPlane(this.box);
      await startKubelet(this.box);
      await enterNamespace(this.box, 'cache');
    });
    afterEach(async ({ task }) => {
      if (task.result?.state === 'fail') {
        console.error((await this.box.attempt('tail -n 12 *.log logs/* | cut -c -300')).stdout);
      }
      await this.box.close();
    });
  }

  /** Runs a command of the README. */
  type(command: string): Promise<string> {
    return this.box.run(command.replace(/^kubectl exec (\S+) --/, 'exec/$1'));
  }

  /** Runs tgcache-node in the first pod. */
  admin(args: string): Promise<string> {
    return this.box.run(`exec/tgcache-0 sh -c 'tgcache-node ${args} $CONNECT'`);
  }

  /** Sends a command of Redis to the first pod. */
  ask(words: string): Promise<string> {
    const login = 'REDISCLI_AUTH=$TGCACHE_REQUIREPASS redis-cli -h tgcache-0.tgcache-peers.$DOMAIN';
    return this.box.run(`exec/tgcache-0 sh -c '${login} -p 7001 $TLS -e ${words}'`);
  }

  secret(name: string, key: string): Promise<string> {
    return this.box.run(`kubectl get secret ${name} -o 'jsonpath={.data.${key}}' | base64 -d`);
  }

  /** Runs application.ts in another namespace, where short names do not resolve. */
  private async application(args: string): Promise<number> {
    const env = {
      PROGRAM: compiled('test/harness/deployment/application.js'),
      HOST: `${this.service}.svc.cluster.local`,
      PASSWORD: await this.secret('tgcache', 'password'),
    };
    const line = `mount --bind hosts /etc/hosts; node "$PROGRAM" ${args}`;
    return Number(await this.box.run(`unshare --mount sh -ec '${line}'`, env));
  }

  /** Returns the number of keys that a client has written during the action, with no error. */
  async writeDuring(mode: Mode, action: () => Promise<unknown>): Promise<number> {
    await this.box.run('rm -f stop writing');
    const [keys] = await Promise.all([
      this.application(`${mode} write`),
      this.box
        .until('test -e writing')
        .then(action)
        .finally(() => this.box.write('stop', '')),
    ]);
    expect(keys).toBeGreaterThan(100);
    return keys;
  }

  async expectKeys(keys: number, ...modes: Mode[]): Promise<void> {
    for (const mode of modes) {
      expect(await this.application(`${mode} check ${keys}`), mode).toBe(keys);
    }
  }
}
