/** The links that bring keys from other clusters, as src/node runs them on the leader. */

import type { LinkStatus } from '../../group/node-reports.js';
import type { Reply } from '../../resp/reply.js';
import type { LinkDefinition } from './link-settings.js';

/** What is needed to reach another cluster. */
export type LinkAccess = Pick<LinkDefinition, 'servers' | 'user' | 'password' | 'tls'>;

/** The error if another cluster has not answered a command. */
export class NoAnswer extends Error {
  constructor(
    message: string,
    /** True if the command was sent. Then it may have taken effect, or may still do so. */
    readonly wasSent: boolean,
  ) {
    super(message);
  }
}

export interface LinkClients {
  /** Empty unless this node is the leader. */
  readonly statuses: readonly LinkStatus[];
  /**
   * Sends a command once to the other cluster of a link, on a connection of its own. The reply may
   * be an Error, such as NoAnswer. With `signal`, which ends it, the command may take any time.
   */
  ask(link: LinkAccess, words: readonly string[], signal?: AbortSignal): Promise<Reply>;
}
