/** Sets up TLS for this node's ports from its settings. Only nodes that use TLS load this file. */

import type { Logger } from '../log.js';
import { credentialSettings } from '../net/tls/credential-files.js';
import { Credentials } from '../net/tls/credentials.js';
import { RefusalLog } from '../net/tls/refusal-log.js';
import type { TlsPort } from '../net/tls/server-tls.js';
import { ServerTls } from '../net/tls/server-tls.js';
import type { Clock } from '../ports.js';
import type { Connections } from '../server/clients/connections.js';
import type { NodeConfig } from '../settings/node-config.js';
import { PeerTls } from '../transport/peer-tls.js';

interface TlsPortsOptions {
  readonly config: NodeConfig;
  readonly logger: Pick<Logger, 'info' | 'warn'>;
  readonly clock: Pick<Clock, 'every'>;
}

const clientAuthOid = '1.3.6.1.5.5.7.3.2';

export class TlsPorts {
  readonly credentials: Credentials;
  /** Stops watching the certificate files for changes. */
  readonly stop: () => void;

  /** Throws TgError BAD_CONFIG if the files cannot be used. */
  constructor(private readonly options: TlsPortsOptions) {
    const { config, logger, clock } = options;
    const { settings } = config;
    this.credentials = new Credentials({ settings, logger });
    this.stop = this.credentials.watch(clock);
    settings.addCheck(credentialSettings, () => this.credentials.checkNow());
    this.checkCertificates();
    this.credentials.onChange(() => this.checkCertificates());
  }

  /** Warns about files that load correctly, but would make later handshakes fail. */
  private checkCertificates(): void {
    this.checkNames();
    this.checkRoot();
    this.checkClientUsage();
  }

  /** OpenSSL only accepts a chain that ends at a trusted, self-signed certificate. */
  private checkRoot(): void {
    const { trusted } = this.credentials;
    if (trusted.length === 0 || trusted.some(({ subject, issuer }) => subject === issuer)) return;
    this.options.logger.warn(
      "the trusted CA certificates don't include a root CA, so this node can't verify any " +
        'certificate: add the root to tls-ca-cert-file',
    );
  }

  private checkClientUsage(): void {
    const { config, logger } = this.options;
    // The last pair of a certificate and its key is the one used for outgoing connections.
    const pair = this.credentials.pairs.at(-1);
    if (pair === undefined || config.settings.get('tls-replication') === 'no') return;
    // Despite its name, this is the extended key usage. Without one, any usage is allowed.
    if (pair.certificate.keyUsage?.includes(clientAuthOid) ?? true) return;
    logger.warn(
      `the certificate in ${pair.setting} lacks the clientAuth extended key usage, so other ` +
        'nodes will refuse new connections from this one: set tls-client-cert-file to a ' +
        'certificate that has it',
    );
  }

  /** Warns if clients will refuse the certificate, because it does not name the advertised host. */
  private checkNames(): void {
    const { config, logger } = this.options;
    const usesHttps = config.settings.get('http-tls') === 'yes';
    const advertised = [config.clientTlsAdvertise, usesHttps ? config.httpAdvertise : null];
    const hosts = new Set(advertised.flatMap((address) => address?.host ?? []));
    for (const host of hosts) {
      if (this.credentials.covers(host)) continue;
      logger.warn(
        `the certificate in tls-cert-file is not valid for the advertised address ${host}: ` +
          'advertise a name that the certificate covers, or add this address to it',
      );
    }
  }

  /** Null if connections between nodes are plain text. */
  forPeers(): PeerTls | null {
    const { config, logger } = this.options;
    const { settings } = config;
    const mode = settings.get('tls-replication');
    if (mode === 'no') return null;
    return new PeerTls({
      credentials: this.credentials,
      allowsPlainText: mode === 'optional',
      peerNames: settings.get('tls-peer-names'),
      refusals: new RefusalLog(logger, 'peer port'),
    });
  }

  /** Sets up TLS for a client port. */
  forPort(
    connections: Pick<Connections, 'handshakesMax'>,
    { name, clientCertificates, refusalText }: TlsPort,
  ): ServerTls {
    const { logger } = this.options;
    return new ServerTls({
      credentials: this.credentials,
      clientCertificates,
      refusalText,
      refusals: new RefusalLog(logger, name),
      handshakesMax: () => connections.handshakesMax,
    });
  }
}
