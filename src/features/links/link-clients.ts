/**
 * Keeps a LinkClient running for each of this cluster's links while this node is the leader. It
 * also lets any node send a single command to a linked cluster.
 */

import type { LinkStatus } from '../../group/node-reports.js';
import { readHostPort } from '../../net/host-port.js';
import type { Reply } from '../../resp/reply.js';
import { HomeCheck } from './home-check.js';
import { LinkClient, type LinkClientParts } from './link-client.js';
import { LinkConnection } from './link-connection.js';
import { type LinkDefinition, linksIn } from './link-settings.js';
import { type LinkAccess, type LinkClients, NoAnswer } from './link-status.js';

/** The delay before the other cluster's next node is tried in parallel. */
const nextServerMs = 500;

/** The status of a link without a running client. */
const paused: Omit<LinkStatus, 'name'> = {
  state: 'paused',
  error: null,
  server: null,
  share: 0,
  behindEntries: null,
  behindMs: null,
  keys: 0,
  bytes: 0,
  copies: 0,
};

export type RunningLinksParts = Omit<LinkClientParts, 'onContact'>;

export class RunningLinks implements LinkClients {
  private clients: readonly LinkClient[] = [];
  private isStopped = false;
  private readonly clientParts: LinkClientParts;
  private readonly homeCheck: HomeCheck;

  constructor(private readonly parts: RunningLinksParts) {
    this.homeCheck = new HomeCheck(parts.group, parts.clock);
    this.clientParts = { ...parts, onContact: () => this.checkHomes() };
    parts.group.onChange(() => this.follow());
    parts.sharedSettings.onSettings(() => {
      this.follow();
      for (const client of this.clients) client.check();
    });
  }

  get statuses(): readonly LinkStatus[] {
    const { group, sharedSettings } = this.parts;
    if (!group.isLeader) return [];
    return [...linksIn(sharedSettings)].map(
      ([name]) =>
        this.clients.find((client) => client.name === name)?.status ?? { name, ...paused },
    );
  }

  stop(): void {
    this.isStopped = true;
    for (const client of this.clients) client.stop();
    this.clients = [];
  }

  /** Starts and stops clients to match the settings and this node's role. */
  private follow(): void {
    const { group } = this.parts;
    if (this.isStopped || (!group.isLeader && this.clients.length === 0)) return;
    this.startClients();
    this.checkHomes();
  }

  /** Releases the writes that home-check.ts delays, once every linked cluster has answered. */
  private checkHomes(): void {
    const { group, sharedSettings } = this.parts;
    const { homeCheck } = this;
    if (!homeCheck.isActive || !group.isLeader) return;
    if (sharedSettings.settingsKnown !== 'current') return;
    if (this.clients.every(({ hasContact }) => hasContact)) homeCheck.end();
  }

  private startClients(): void {
    const { group, sharedSettings } = this.parts;
    const links = group.isLeader ? [...linksIn(sharedSettings)] : [];
    const wanted = links.filter(([, { isPaused }]) => !isPaused);
    const isSame = ({ name, definition }: LinkClient) =>
      wanted.some(([each, other]) => each === name && areEqual(definition, other));
    const kept = this.clients.filter(isSame);
    for (const client of this.clients) if (!kept.includes(client)) client.stop();
    const fresh = wanted.filter(([name]) => !kept.some((client) => client.name === name));
    if (fresh.length === 0 && kept.length === this.clients.length) return;
    this.clients = [
      ...kept,
      ...fresh.map(([name, definition]) => new LinkClient(name, definition, this.clientParts)),
    ];
  }

  async ask(link: LinkAccess, words: readonly string[], signal?: AbortSignal): Promise<Reply> {
    const connections: LinkConnection[] = [];
    let isFound = false;
    // Only the first node that completes a login gets the command, so a paused node can't run it
    // later.
    const connect = async (server: string, nth: number) => {
      if (nth > 0) await this.pause(nth * nextServerMs);
      const credentials = link.tls ? await this.parts.loadCredentials() : null;
      if (isFound) throw new Error('another node has answered');
      const connection = LinkConnection.open(readHostPort(server)!, credentials, this.parts);
      connections.push(connection);
      await connection.login(link);
      isFound = true;
      return connection;
    };
    const servers = link.servers.split(',');
    try {
      const connection = await Promise.any(servers.map(connect));
      const reply = await (signal === undefined
        ? connection.ask(...words)
        : connection.askWithoutTimeout(words, signal));
      const isLost = reply instanceof Error && connection.isClosed;
      return isLost ? new NoAnswer(reply.message, { wasSent: true }) : reply;
    } catch (error) {
      return new NoAnswer(reasonsOf(servers, (error as AggregateError).errors), { wasSent: false });
    } finally {
      for (const connection of connections) connection.close();
    }
  }

  private pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.parts.clock.after(ms, resolve));
  }
}

/** Formats the errors, grouping the servers that failed for the same reason. */
function reasonsOf(servers: readonly string[], errors: readonly Error[]): string {
  const reasons = errors.map(({ message }, nth) => message.replace(`${servers[nth]}: `, ''));
  return [...new Set(reasons)]
    .map((reason) => `${servers.filter((_, nth) => reasons[nth] === reason).join(', ')}: ${reason}`)
    .join('; ');
}

function areEqual(one: LinkDefinition, other: LinkDefinition): boolean {
  return JSON.stringify(one) === JSON.stringify(other);
}
