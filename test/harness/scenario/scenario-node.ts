/** A node in a scenario: a simulated machine, and what a test can do to it. */

import '../reused-entries.js';
import type { AssembledNode } from '../../../src/assembly/start-node.js';
import type { TgError } from '../../../src/errors.js';
import type { Feature } from '../../../src/features/feature.js';
import { httpPortOffset, nodeConfig, peerPortOffset } from '../../../src/settings/node-config.js';
import type { Settings } from '../../../src/settings/settings.js';
import type { Links } from '../sim/links.js';
import { stream } from '../sim/profile.js';
import type { SimDisk } from '../sim/sim-disk.js';
import { SimNode } from '../sim/sim-node.js';
import { type Scenario, until } from './scenario.js';
import { asFlags, faultTexts, type Given, TestNode } from './test-node.js';

/** The message of an exception that a test causes on purpose. It does not fail the test. */
export const planted = 'planted by the test';

export interface ScenarioNodeOptions {
  readonly scenario: Scenario;
  readonly links: Links;
  readonly seed: number;
  readonly port: number;
  readonly given: Given;
  readonly features: readonly Feature[] | undefined;
}

export class ScenarioNode extends TestNode {
  /** The machine, with its clock, disk and level. */
  readonly sim: SimNode;
  /** The flags and settings of the next start. */
  given: Given;
  /** The settings of the newest process. */
  settings!: Settings;
  /** Why the process has ended by itself the last time. Null if it never has. */
  failure: TgError | null = null;
  readonly peerAddress: string;
  /** The name of this node in the network of clients. */
  readonly region: string;
  private readonly scenario: Scenario;

  constructor(id: string, { scenario, links, seed, port, given, features }: ScenarioNodeOptions) {
    super(id, port, port + httpPortOffset, (options) => scenario.network.connect(options));
    const { scheduler, wires } = scenario;
    this.scenario = scenario;
    this.peerAddress = `127.0.0.1:${port + peerPortOffset}`;
    this.region = `${id}:${port}`;
    this.given = { id, 'data-dir': id, 'client-listen': `127.0.0.1:${port}`, ...given };
    const logger = this.newLogger(({ text, fields }) => {
      this.tell(`logs: ${text} ${JSON.stringify(fields)}`);
      const isPlanted = String(fields.error).startsWith(`Error: ${planted}`);
      if (faultTexts.includes(text) && !isPlanted)
        scheduler.fail(new Error(`${text}: ${fields.error}`));
    });
    this.sim = new SimNode(id, {
      scheduler,
      logger,
      network: links.network,
      rate: 1,
      diskMs: 1,
      clients: { wires, region: this.region },
      features,
      random: stream(seed, port),
      config: () => {
        const config = nodeConfig(asFlags(this.given));
        this.settings = config.settings;
        return config;
      },
      reaches: (from, to) => !links.isCut(from, to) && !links.isCut(to, from),
      onStep: () => {},
      onFailed: (error) => {
        this.failure = error;
        this.tell(`ends: ${error.message}`);
      },
    });
  }

  override get host(): AssembledNode {
    if (this.sim.host === null) throw new Error(`${this.id} does not run`);
    return this.sim.host;
  }

  /** `disk.hold()` keeps writes from completing until `disk.release()`. */
  get disk(): SimDisk {
    return this.sim.disk;
  }

  get isRunning(): boolean {
    return this.sim.up;
  }

  /** The time of its wall clock, in Unix ms. */
  get wallMs(): number {
    return this.server.clock.wallMs();
  }

  /** Starts the process. Resolves when clients can connect, which may be before it has its data. */
  start(): Promise<void> {
    this.tell('starts');
    this.sim.start();
    return until(() => !this.isRunning || this.server.listensAt.port !== 0);
  }

  /** Ends the process as `kill -9` does. With `powerLoss`, what is not synced may be lost too. */
  crash({ powerLoss = false } = {}): void {
    this.tell(powerLoss ? 'loses power' : 'is killed');
    this.sim.crash(powerLoss);
  }

  /** Stops the process as SIGTERM does, and resolves when it has ended. */
  stop(): Promise<void> {
    this.tell('gets SIGTERM');
    this.sim.resume();
    this.sim.stopGently();
    return until(() => !this.isRunning);
  }

  /** Suspends the process as SIGSTOP does. Its system still accepts connections and bytes. */
  pause(): void {
    this.tell('is paused');
    this.sim.pause();
  }

  resume(): void {
    this.tell('is resumed');
    this.sim.resume();
  }

  /** Ends the process and deletes its data. */
  wipe(): void {
    this.tell('loses its data');
    this.sim.wipe();
  }

  private tell(what: string): void {
    this.scenario.story.tell(`${this.region} ${what}`);
  }
}
