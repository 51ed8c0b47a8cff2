/**
 * The control messages that a node and an I/O process exchange in addition to the data frames
 * (frames.ts). The process's first message is its version.
 */
import type { PeerCertificate, SecureContextOptions } from 'node:tls';
import type { ClientCertificates } from '../tls/server-tls.js';

/** A process sends `Alive` at this interval, so that its node notices when it hangs. */
export const aliveIntervalMs = 1000;
/** The shorter interval while it passes data, which keeps its CPU time in `INFO` up to date. */
export const busyIntervalMs = 100;

export interface Alive {
  /** The CPU time that the process has used since its last such message. */
  readonly cpuUsage: NodeJS.CpuUsage;
}

/** The node sends this together with a client's socket, to hand that connection to the process. */
export interface NewConnection {
  readonly id: number;
  /** Absent if the connection doesn't use TLS. */
  readonly clientCertificates?: ClientCertificates;
}

export type MessageToProcess = NewConnection | { readonly credentials: SecureContextOptions };

/** A connection that was refused. */
export interface Refused {
  readonly reason: string;
  readonly address: string | undefined;
}

/** A warning for the log of the node. */
export interface Warning {
  readonly fields: Record<string, unknown>;
  readonly text: string;
}

/**
 * The result of a TLS handshake. The process sends it to the node as one line of JSON, ahead of the
 * client's own bytes.
 */
export interface TlsFacts {
  /** Copied from the client's TLSSocket. */
  readonly authorized: boolean;
  readonly certificate: {
    readonly subject?: PeerCertificate['subject'] | undefined;
    readonly subjectaltname?: string | undefined;
  };
}
