/** The command that starts a new node. */
import type { ClusterNodes } from '../../../src/features/inspection/shapes/nodes.js';

/** By default, the peer port of a node is its client port plus this number. */
const peerPortAbove = 10_000;

export const isAddress = (text: string) =>
  /^[^\s:,]+:\d{1,5}$|^\[[\da-fA-F:]+\]:\d{1,5}$/.test(text);

export interface StartCommandProps {
  readonly id: string;
  readonly address: string;
  readonly cluster: ClusterNodes;
}

export function StartCommand({ id, address, cluster }: StartCommandProps) {
  const at = address.lastIndexOf(':');
  const [host, port] = [address.slice(0, at), Number(address.slice(at + 1))];
  const clientPort = port > peerPortAbove ? port - peerPortAbove : 7001;
  const members = cluster.nodes.filter((node) => node.id !== id && node.silentSince === null);
  const lines = [
    `tgcache-node start --id ${id} --data-dir ${id}`,
    `  --client-listen ${host}:${clientPort} --peer-listen ${address}`,
    `  --join ${members.map(({ peerAddress }) => peerAddress).join(',')}`,
  ];
  return <pre class="code small">{lines.join(' \\\n')}</pre>;
}
