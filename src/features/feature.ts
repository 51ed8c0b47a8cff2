/**
 * What a feature is. The core (node/ and server/) knows none of them: a node creates those in
 * features.ts, and adds them to its server. See README.md for how to write one.
 */

import type { Logger } from '../log.js';
import type { Network } from '../net/sockets.js';
import type { Credentials } from '../net/tls/credentials.js';
import type { ServerTls, TlsPort } from '../net/tls/server-tls.js';
import type { Extension } from '../server/extension.js';
import type { Server } from '../server/server.js';
import type { NodeConfig } from '../settings/node-config.js';
import type { ChangeFiles } from '../storage/change-files.js';

export interface Feature<Parts extends Extension = Extension> {
  /**
   * Called once for each node, before it starts. Returns what the feature adds to the server,
   * together with the parts that dependent features may use. The server's command table is only
   * filled afterwards, so don't look up commands here.
   */
  create(host: FeatureHost): Parts;
}

/** The computer's network, files and certificates. Simulated nodes provide their own. */
export interface Machine {
  readonly network: Network;
  /** The files in which links record the names of changed keys (links/key-log.ts). */
  readonly changeFiles: ChangeFiles;
  /** Returns this node's certificates, even if none of its ports uses TLS. */
  readonly loadCredentials: () => Promise<Credentials>;
  /** Returns null if this node's settings don't enable TLS on any port. */
  readonly tlsFor: (port: TlsPort) => ServerTls | null;
}

export interface FeatureHost {
  readonly server: Server;
  readonly config: NodeConfig;
  readonly logger: Logger;
  readonly machine: Machine;
  /** All features of this node. */
  readonly features: readonly Feature[];
  /**
   * Returns the parts of a feature, and creates them at the first call. The tsconfig.json of the
   * caller must name the folder of that feature.
   */
  readonly use: <Parts extends Extension>(feature: Feature<Parts>) => Parts;
}
