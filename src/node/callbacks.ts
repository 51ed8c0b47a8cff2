/** The callbacks that several parts of a node take as options. */
import type { PeerHello } from '../ports.js';
import type { RaftCore } from '../raft/raft.js';
import type { NodeId } from '../raft/types.js';

/** Sends an application message to a peer. Returns false if it was certainly not sent. */
export type SendToPeer = (to: NodeId, ...payload: readonly Uint8Array[]) => boolean;

/** Returns the members that answer this leader and can store entries. */
export type StoringMembers = (core: RaftCore) => ReadonlySet<NodeId>;

/** Returns the hellos of the connected peers. */
export type ConnectedPeers = () => Iterable<PeerHello>;

/** Connects to an address and returns the hello of the node there. */
export type Introduce = (address: string) => Promise<PeerHello>;

/**
 * Resolves to true once everything that was acknowledged before the call is applied here, or to
 * false on a timeout.
 */
export type CatchUp = () => Promise<boolean>;

/** Returns the Unix time in ms according to the cluster's wall clocks, or null if it is unknown. */
export type AgreedWallMs = () => number | null;

/** Runs any ticks that an idle node has skipped while it slept (time/ticker.ts). */
export type RunSkippedTicks = () => void;
