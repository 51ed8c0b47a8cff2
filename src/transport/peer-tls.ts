/**
 * Mutual TLS between nodes. Each side's certificate must be issued for the node id that it claims.
 * While a cluster is switching from plain text to TLS, a node accepts both, and only dials in plain
 * text if a peer doesn't respond to TLS.
 */
import { connect, type Socket } from 'node:net';
import { limits } from '../limits.js';
import { type Connect, connectWithTls } from '../net/tls/client-tls.js';
import type { Credentials } from '../net/tls/credentials.js';
import { isEncrypted } from '../net/tls/is-encrypted.js';
import { peerCertificate } from '../net/tls/peer-certificate.js';
import { alternativeNamesIn, isNameOfNode } from '../net/tls/peer-names.js';
import type { RefusalLog } from '../net/tls/refusal-log.js';
import { ServerTls } from '../net/tls/server-tls.js';
import { refusedFrame } from './frame.js';

export interface PeerTlsOptions {
  readonly credentials: Credentials;
  /** Whether peers that do not speak TLS are accepted and dialed too. */
  readonly allowsPlainText: boolean;
  /** The setting `tls-peer-names`, which says what name a node's certificate must have. */
  readonly peerNames: string;
  /** Logs the connections that were refused. */
  readonly refusals: Pick<RefusalLog, 'refused'>;
}

/** What is known about an address at which a peer may not speak TLS. */
interface PlainTextState {
  /** Consecutive TLS attempts that the peer didn't answer with TLS. */
  unanswered: number;
  /** The number of open plain-text connections. */
  plain: number;
}

/**
 * A peer is dialed in plain text after this many unanswered TLS attempts. One isn't enough, because
 * the peer may just have been stopping.
 */
const unansweredMax = 2;

export class PeerTls {
  readonly server: ServerTls;
  readonly #options: PeerTlsOptions;
  /** The addresses at which TLS attempts have gone unanswered. */
  readonly #suspects = new Map<string, PlainTextState>();
  /** Addresses whose peer says that it uses TLS, but has only been reached in plain text. */
  readonly #doubtful = new Set<string>();

  constructor(options: PeerTlsOptions) {
    this.#options = options;
    this.server = new ServerTls({
      credentials: options.credentials,
      clientCertificates: () => 'yes',
      acceptsPlainText: () => options.allowsPlainText,
      refusalText: refusedFrame,
      refusals: options.refusals,
      handshakesMax: () => limits.peerHandshakesMax,
    });
  }

  /** Returns the function that opens the next connection to this address. */
  connectTo(address: string): Connect {
    const { credentials } = this.#options;
    if (this.isPlain(address)) return (tcp) => this.#watchPlain(address, connect(tcp));
    // Skip the hostname check, since a node may move to another host with its certificate.
    // refusalOf() checks the node id instead.
    const options = { ...credentials.outgoing, checkServerIdentity: () => undefined };
    const open = connectWithTls(options, credentials);
    return (tcp) => this.#watchSecure(address, open(tcp));
  }

  /** Returns whether TLS connections to this address may be failing because the peer lacks TLS. */
  suspects(address: string): boolean {
    return this.#options.allowsPlainText && this.#suspects.has(address);
  }

  /**
   * Returns whether to redial with TLS after reaching a TLS-capable peer in plain text, which can
   * happen if the peer was still starting during the TLS attempts. Only returns true once until TLS
   * succeeds, because something between the nodes may only let plain text through.
   */
  shouldRetry(address: string): boolean {
    if (this.#doubtful.has(address)) return false;
    this.#doubtful.add(address);
    return true;
  }

  /** Returns why the certificate of a connection does not prove this id, or null if it does. */
  refusalOf(socket: Socket, nodeId: string): string | null {
    if (!isEncrypted(socket)) return null;
    const certificate = peerCertificate(socket);
    const names = alternativeNamesIn(certificate?.subjectAltName);
    if (isNameOfNode(names, nodeId, this.#options.peerNames)) return null;
    const found = names.join(', ') || certificate?.subject.replaceAll('\n', ', ') || 'nobody';
    return `a certificate for ${found} is not valid for node ${nodeId}`;
  }

  /** Returns whether the next connection to this address uses plain text. */
  isPlain(address: string): boolean {
    const { unanswered = 0, plain = 0 } = this.#suspects.get(address) ?? {};
    return this.#options.allowsPlainText && (unanswered >= unansweredMax || plain > 0);
  }

  /** Tries TLS again once the last plain connection closes, as the peer may restart with TLS. */
  #watchPlain(address: string, socket: Socket): Socket {
    const suspect = this.#suspects.get(address)!;
    suspect.plain++;
    return socket.once('close', () => {
      suspect.plain--;
      if (suspect.plain === 0) this.#suspects.delete(address);
    });
  }

  #watchSecure(address: string, socket: Socket): Socket {
    const failed = (error: NodeJS.ErrnoException) => {
      const suspect = this.#suspects.get(address) ?? { unanswered: 0, plain: 0 };
      suspect.unanswered++;
      if (isUnanswered(error)) this.#suspects.set(address, suspect);
      else this.#suspects.delete(address);
    };
    socket.once('error', failed);
    return socket.once('secureConnect', () => {
      socket.off('error', failed);
      this.#suspects.delete(address);
      this.#doubtful.delete(address);
    });
  }
}

/** A node without TLS closes the connection after the first bytes, or sends plain text. */
function isUnanswered({ code = '' }: NodeJS.ErrnoException): boolean {
  return code === 'ECONNRESET' || /WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG/.test(code);
}
