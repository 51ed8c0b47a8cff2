/**
 * Describes a client in one line for CLIENT LIST, CLIENT INFO and ACL LOG, like catClientInfoString
 * in Redis.
 */
import { fullName } from '../../statemachine/api/specs.js';
import type { Client } from './client.js';

interface TrackingModes {
  modeOf(client: Client): { readonly broadcast: boolean; readonly redirect: number } | null;
  isRedirectBroken(client: Client): boolean;
}

export function flagsOf(client: Client, tracking: TrackingModes): string {
  const { session, subscriptions } = client;
  const flag = (is: boolean, letter: string) => (is ? letter : '');
  const mode = tracking.modeOf(client);
  const flags =
    flag(session.monitors, 'O') +
    flag(subscriptions.any, 'P') +
    flag(session.queued !== null, 'x') +
    flag(session.blocked !== null || client.stall === 'wait', 'b') +
    flag(mode !== null, 't') +
    flag(mode !== null && tracking.isRedirectBroken(client), 'R') +
    flag(mode?.broadcast === true, 'B') +
    flag(client.closed, 'A') +
    flag(session.readOnly, 'r') +
    flag(session.noEvict, 'e') +
    flag(session.noTouch, 'T');
  return flags || 'N';
}

export function describeClient(client: Client, tracking: TrackingModes, nowMs: number): string {
  const { session, subscriptions, lastSpec } = client;
  const { unreadBytes } = client.buffers;
  const seconds = (since: number) => Math.floor((nowMs - since) / 1000);
  const mode = tracking.modeOf(client);
  const fields: [string, string | number][] = [
    ['id', client.id],
    ['addr', client.address],
    ['laddr', client.localAddress],
    ['fd', 0],
    ['name', session.name],
    ['age', seconds(client.openedAtMs)],
    ['idle', seconds(client.lastActiveMs)],
    ['flags', flagsOf(client, tracking)],
    ['db', session.database],
    ['sub', subscriptions.channels.size],
    ['psub', subscriptions.patterns.size],
    ['ssub', subscriptions.shards.size],
    ['multi', session.queued === null ? -1 : session.queued.length],
    ['watch', session.transaction.watchCount],
    // As in Redis, a blocked client's command no longer counts as part of its buffer.
    [
      'qbuf',
      session.blocked === null ? client.buffers.queryBufferBytes : client.buffers.queryBytes,
    ],
    ['qbuf-free', 0],
    ['argv-mem', 0],
    ['multi-mem', session.queuedBytes],
    ['rbs', 0],
    ['rbp', 0],
    ['obl', client.buffers.waitingBytes],
    ['oll', 0],
    ['omem', unreadBytes],
    ['tot-mem', client.buffers.totalBytes],
    ['events', unreadBytes > 0 ? 'rw' : 'r'],
    ['cmd', lastSpec === null ? 'NULL' : fullName(lastSpec)],
    ['user', session.user.name],
    ['redir', mode?.redirect ?? -1],
    ['resp', client.protocol],
    ['lib-name', session.libraryName],
    ['lib-ver', session.libraryVersion],
    ['tot-net-in', client.receivedBytes],
    ['tot-net-out', client.sentBytes],
    ['tot-cmds', client.commands],
  ];
  return fields.map(([name, value]) => `${name}=${value}`).join(' ');
}
