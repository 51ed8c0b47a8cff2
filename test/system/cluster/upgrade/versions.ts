/** A cluster whose nodes run different versions. */

import { expect } from 'vitest';
import { TestCluster, waitFor } from '../../../harness/processes/clusters.js';
import { compiledUrl, program } from '../../../harness/processes/shared/compiled.js';
import type { NodeClusterOptions } from '../../../harness/processes/shared/places.js';
import { releaseFolder } from './releases.js';

/** For a busy machine. */
const withinMs = 60_000;

/** `last` is the last release. `next` is this version with one more level; see next-version.ts. */
export type Version = 'last' | 'this' | 'next';

export function programOf(version: Version): string {
  if (version !== 'last') return program;
  return `${releaseFolder()}/dist/cmd/tgcache-node.js`;
}

export class VersionedCluster {
  private constructor(
    readonly nodes: TestCluster,
    private readonly versions: Map<string, Version>,
  ) {}

  /** Starts nodes of one version, by default three. */
  static async start(
    version: Version,
    options: Pick<NodeClusterOptions, 'nodes' | 'set' | 'httpPort' | 'env' | 'host'> = {},
  ): Promise<VersionedCluster> {
    const versions = new Map<string, Version>();
    const versionOf = (id: string) => versions.get(id) ?? version;
    const next = {
      NODE_OPTIONS: `--import ${compiledUrl('test/system/cluster/upgrade/next-version.js')}`,
    };
    const nodes = await TestCluster.start({
      ...options,
      program: (id) => programOf(versionOf(id)),
      env: (at) => ({
        ...options.env?.(at),
        ...(versionOf(`n${at + 1}`) === 'next' ? next : {}),
      }),
    });
    return new VersionedCluster(nodes, versions);
  }

  /** The node goes on with its data as another version. */
  async restart(id: string, version: Version): Promise<void> {
    expect(await this.nodes.terminate(id)).toBe(0);
    this.versions.set(id, version);
    this.nodes.restart(id);
  }

  async replace(id: string, version: Version): Promise<void> {
    await this.restart(id, version);
    await this.nodes.ready(withinMs);
  }

  /** All nodes stop, and continue with their data as another version. */
  async replaceAll(version: Version): Promise<void> {
    const { nodes } = this;
    for (const id of nodes.ids) expect(await nodes.terminate(id)).toBe(0);
    for (const id of nodes.ids) {
      this.versions.set(id, version);
      nodes.restart(id);
    }
    await nodes.ready(withinMs);
  }

  lead(id: string): Promise<string> {
    return this.nodes.changeLeader(id);
  }

  /** What all nodes say that the cluster works at. */
  works(level: number): Promise<true> {
    const agree = async () => {
      const infos = await Promise.all(this.nodes.ids.map((id) => this.nodes.raft(id)));
      return infos.every((info) => info.get('cluster_level') === String(level)) || null;
    };
    return waitFor(`level ${level} on all nodes`, agree, withinMs);
  }

  /** Starts another node, which asks to join. */
  async join(id: string, version: Version, flags: readonly string[] = []): Promise<void> {
    this.versions.set(id, version);
    await this.nodes.place(id, [...this.nodes.joining(), ...flags]);
    this.nodes.restart(id);
  }

  /** The node finds that the cluster's level is too high for it, and logs that. */
  async isNotTakenIn(id: string, version: Version): Promise<void> {
    await this.join(id, version);
    this.nodes.expectExit(id);
    const refusal = /: start a newer version of tgcache on|at level \d+, (and|but) this version/;
    await waitFor('the refusal', () => refusal.test(this.nodes.log(id)) || null, withinMs);
  }

  /** There is no way back for a node: it must say so, and take nothing for what it is not. */
  async refusesToGoBack(id: string, version: Version): Promise<void> {
    await this.restart(id, version);
    expect(await this.nodes.ending(id)).toBe(3);
    expect(this.nodes.log(id)).toContain('Another version wrote this');
  }
}
