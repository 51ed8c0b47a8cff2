/**
 * Tracks the addresses of the cluster's nodes, for failover. Cluster clients already know them.
 * Other clients only know one node, so the library asks that node for the rest.
 */
import { type Address, type Driver, ownNode, type Reply, type Sender } from './driver.js';

export class KnownNodes {
  private learned: readonly Address[] = [];

  constructor(private readonly driver: Pick<Driver, 'addresses'>) {}

  /**
   * The addresses that the application's client uses. They define which cluster is the right one.
   */
  get configuredAddresses(): readonly Address[] {
    const clientAddresses = this.driver.addresses();
    return clientAddresses.length > 0 ? clientAddresses : [ownNode];
  }

  get addresses(): readonly Address[] {
    const clientAddresses = this.driver.addresses();
    return clientAddresses.length > 0 ? clientAddresses : [ownNode, ...this.learned];
  }

  /** Asks a node for the other nodes. Does nothing if the user may not run CLUSTER SLOTS. */
  async learn(sender: Sender): Promise<void> {
    const reply = await sender
      .send(['CLUSTER', 'SLOTS'])
      .catch((error: unknown) => (isStandalone(error) ? sender.send(['TGCACHE', 'SLOTS']) : null))
      .catch(() => null);
    const addresses = parseSlots(reply);
    if (addresses.length > 0) this.learned = addresses;
  }
}

/** Returns whether the error comes from a node with `cluster-enabled no`. */
function isStandalone(error: unknown): boolean {
  return error instanceof Error && error.message.includes('cluster support disabled');
}

/** Parses the answer to CLUSTER SLOTS: `[[from, to, [host, port, ...], ...], ...]`. */
function parseSlots(slots: Reply): Address[] {
  if (!Array.isArray(slots)) return [];
  const nodes = slots.flatMap((range) => (Array.isArray(range) ? range.slice(2) : []));
  const found = new Map<string, Address>();
  for (const node of nodes) {
    if (!Array.isArray(node) || typeof node[1] !== 'number') continue;
    const host = String(node[0] ?? '');
    if (host !== '') found.set(`${host}:${node[1]}`, { host, port: node[1] });
  }
  return [...found.values()];
}
