/**
 * The addresses where the nodes of a cluster may be. Some clients know them, and others only know
 * the node that they use: the others are learned from it.
 */
import { type Address, type Driver, ownNode, type Reply, type Sender } from './driver.js';

export class KnownNodes {
  private learned: readonly Address[] = [];

  constructor(private readonly driver: Pick<Driver, 'addresses'>) {}

  /** The addresses that the client of the application uses. They decide which cluster is ours. */
  get given(): readonly Address[] {
    const known = this.driver.addresses();
    return known.length > 0 ? known : [ownNode];
  }

  get addresses(): readonly Address[] {
    const known = this.driver.addresses();
    return known.length > 0 ? known : [ownNode, ...this.learned];
  }

  /** Asks a node for the others. Users without the right to CLUSTER SLOTS continue without them. */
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
