/** The callbacks that several of this directory's classes take as options. */
import type { PeerHello } from '../../ports.js';
import type { RaftCore } from '../../raft/raft.js';
import type { NodeId } from '../../raft/types.js';

/** Returns the members that answer this leader and can store entries. */
export type StoringMembers = (core: RaftCore) => ReadonlySet<NodeId>;

/** Returns the hellos of the connected peers. */
export type ConnectedPeers = () => Iterable<PeerHello>;

/** Connects to an address and returns the hello of the node there. */
export type Introduce = (address: string) => Promise<PeerHello>;
