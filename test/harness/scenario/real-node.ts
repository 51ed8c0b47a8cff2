/**
 * A cluster of one whole node in the process of the test, with the real clock, ports and files. It
 * is for tests in which a browser, redis-server or another program takes part.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type AssembledNode, startNode } from '../../../src/assembly/start-node.js';
import { newestLevel } from '../../../src/levels.js';
import { nodeConfig } from '../../../src/settings/node-config.js';
import { freePorts } from '../../../src/testing/ports.js';
import { waitFor } from '../processes/shared/wait-for.js';
import { asFlags, faultTexts, type Given, TestNode } from './test-node.js';

export class RealNode extends TestNode {
  readonly dataDir = mkdtempSync(path.join(tmpdir(), 'tgcache-test-'));
  private running: AssembledNode | null = null;

  override get host(): AssembledNode {
    if (this.running === null) throw new Error(`${this.id} does not run`);
    return this.running;
  }

  async start(given: Given): Promise<void> {
    const config = nodeConfig(asFlags({ id: this.id, 'data-dir': this.dataDir, ...given }));
    const logger = this.newLogger(() => {});
    const hooks = { logger, configFile: null, onShutdownCommand: () => void this.host.stop() };
    this.running = await startNode(config, hooks);
    const isReady = () => this.host.driver?.core.readyToServe && this.group.level === newestLevel();
    await waitFor('the node', () => isReady() || null);
  }

  /** Stops the node and deletes its data. Rejects if the node has logged an exception. */
  async stop(): Promise<void> {
    this.closeClients();
    await this.running?.stop();
    rmSync(this.dataDir, { recursive: true, force: true });
    const fault = this.log.find(({ text }) => faultTexts.includes(text));
    if (fault !== undefined) throw new Error(`${fault.text}: ${fault.fields.error}`);
  }
}

/** Starts a node on free ports of 127.0.0.1. The caller must stop it. */
export async function startRealNode(set: Given = {}): Promise<RealNode> {
  const [port, httpPort, peerPort] = (await freePorts(3)) as [number, number, number];
  const node = new RealNode('n1', port, httpPort, (options) => connect(options));
  await node.start({
    'client-listen': `127.0.0.1:${port}`,
    'http-listen': `127.0.0.1:${httpPort}`,
    'peer-listen': `127.0.0.1:${peerPort}`,
    'initial-cluster': `n1=127.0.0.1:${peerPort}`,
    durability: 'os',
    ...set,
  });
  return node;
}
