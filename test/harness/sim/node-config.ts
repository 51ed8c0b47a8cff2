/** The configuration of simulated nodes. Their ports are 1 for peers and 2 for clients. */
import type { NodeConfig } from '../../../src/settings/node-config.js';
import { Settings } from '../../../src/settings/settings.js';

export const clientPort = 2;

/**
 * Settings without the usual lower limit of the snapshot threshold, which is too high for
 * simulations.
 */
export class TinySettings extends Settings {
  private readonly snapshotBytes: number;

  constructor({
    settings,
    snapshotBytes,
  }: {
    readonly settings: Readonly<Record<string, string>>;
    readonly snapshotBytes: number;
  }) {
    super(Object.entries(settings).map(([name, value]) => ({ name, value, from: 'the seed' })));
    this.snapshotBytes = snapshotBytes;
  }

  override number(name: string): number {
    return name === 'snapshot-threshold-bytes' ? this.snapshotBytes : super.number(name);
  }
}

export interface SimNodeConfig {
  readonly id: string;
  /** The members of the initial cluster; empty if the node joins another one. */
  readonly initial: readonly string[];
  readonly join: readonly string[];
  readonly isSpare: boolean;
  readonly settings: Settings;
}

export function nodeConfig({ id, initial, join, isSpare, settings }: SimNodeConfig): NodeConfig {
  const address = (port: number) => ({ host: id, port });
  return {
    id,
    dataDir: id,
    join,
    isSpare,
    isLearner: false,
    isFromSetup: false,
    settings,
    clientListen: address(clientPort),
    peerListen: address(1),
    httpListen: null,
    httpIsAsked: false,
    clientAdvertise: address(clientPort),
    clientTlsListen: null,
    clientTlsAdvertise: null,
    peerAdvertise: address(1),
    httpAdvertise: null,
    initialCluster: initial.map((name) => ({ id: name, peerAddress: `${name}:1` })),
    zone: null,
    location: null,
    notes: [],
  };
}
