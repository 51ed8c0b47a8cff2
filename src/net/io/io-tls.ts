/** The TLS of an I/O process, with the credentials that its node sends. */
import type { Socket } from 'node:net';
import type { SecureContextOptions, TLSSocket } from 'node:tls';
import { respRefusal } from '../refuse.js';
import { CertifiedSockets } from '../tls/certified-sockets.js';
import { parseCertificates } from '../tls/key-pair.js';
import {
  type ClientCertificates,
  type OnReady,
  ServerTls,
  type ServerTlsOptions,
} from '../tls/server-tls.js';
import type { TlsFacts } from './messages.js';

export class IoTls {
  private clientCertificates: ClientCertificates = 'yes';
  private server: SecureContextOptions = {};
  private version = 0;
  private readonly certified: CertifiedSockets;
  private readonly tls: ServerTls;
  private onChange: () => void = () => {};

  constructor(
    logger: ConstructorParameters<typeof CertifiedSockets>[1],
    refusals: ServerTlsOptions['refusals'],
  ) {
    this.certified = new CertifiedSockets([], logger);
    this.tls = new ServerTls({
      credentials: this.credentials(),
      clientCertificates: () => this.clientCertificates,
      refusalText: respRefusal,
      refusals,
    });
  }

  private credentials(): ServerTlsOptions['credentials'] {
    const ioTls = this;
    return {
      get server() {
        return ioTls.server;
      },
      get version() {
        return ioTls.version;
      },
      onChange: (run) => {
        ioTls.onChange = run;
      },
      guard: (socket, version) => ioTls.certified.add(socket, version),
    };
  }

  /** Uses changed credentials, and closes the connections that they do not cover. */
  renew(server: SecureContextOptions): void {
    this.server = server;
    this.version++;
    this.onChange();
    void this.certified.trust(parseCertificates(String(server.ca ?? '')), this.version);
  }

  take(raw: Socket, clientCertificates: ClientCertificates, onReady: OnReady): void {
    this.clientCertificates = clientCertificates;
    this.tls.take(raw, onReady);
  }
}

/** Returns what the node needs to know about a connection that is ready. */
export function factsOf(socket: TLSSocket): TlsFacts {
  const { subject, subjectaltname } = socket.getPeerCertificate() ?? {};
  return { authorized: socket.authorized, certificate: { subject, subjectaltname } };
}
