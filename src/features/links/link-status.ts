/**
 * The interface through which link commands read the links' status and contact other clusters.
 * link-clients.ts implements it.
 */

import type { LinkStatus } from '../../group/node-reports.js';
import type { Reply } from '../../resp/reply.js';
import type { LinkDefinition } from './link-settings.js';

/** What is needed to reach another cluster. */
export type LinkAccess = Pick<LinkDefinition, 'servers' | 'user' | 'password' | 'tls'>;

/** The error for a command that the other cluster didn't answer. */
export class NoAnswer extends Error {
  /** True if the command was sent, in which case it may have taken effect, or may still do so. */
  readonly wasSent: boolean;

  constructor(message: string, { wasSent }: { readonly wasSent: boolean }) {
    super(message);
    this.wasSent = wasSent;
  }
}

export interface LinkClients {
  /** Empty unless this node is the leader. */
  readonly statuses: readonly LinkStatus[];
  /**
   * Sends a command to a link's cluster on a new connection, without retrying. The reply may be an
   * Error, such as NoAnswer. With `signal`, there is no timeout, and the signal aborts the command.
   */
  ask(link: LinkAccess, words: readonly string[], signal?: AbortSignal): Promise<Reply>;
}
