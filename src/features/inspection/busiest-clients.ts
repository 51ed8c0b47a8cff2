/**
 * Lists this node's clients with the highest command rates. A rate is measured against an earlier
 * sample of the counters, so the first request takes a moment. The console's own clients are
 * omitted, because they only exist while someone is viewing it.
 */

import type {
  ClientGroup,
  ClientsMemory,
  ClientWait,
  OwnClient,
} from '../../group/node-reports.js';
import type { Clock } from '../../ports.js';
import type { Client } from '../../server/clients/client.js';
import type { ClientsBudget } from '../../server/clients/memory/budget.js';
import { inspectionLimits } from './limits.js';

/**
 * One node's report. `total` counts all its clients, `found` counts those that match the search,
 * and `clients` lists the busiest matches.
 */
export interface BusiestClients {
  readonly total: number;
  readonly found: number;
  readonly clients: readonly OwnClient[];
  /** The names and hosts with most connections. */
  readonly groups: readonly ClientGroup[];
  readonly memory: ClientsMemory;
}

/** The number of commands that each client had sent at a certain time. */
interface RateSample {
  readonly atMs: number;
  readonly commands: ReadonlyMap<number, number>;
}

interface Rated {
  readonly client: Client;
  readonly perSecond: number;
}

/**
 * Rates are measured over at least `shortestMs`. A sample is reused for `freshMs`, and after
 * `staleMs` it is too old to compare with.
 */
const shortestMs = 250;
const freshMs = 1000;
const staleMs = 10_000;
/** Maximum number of clients that are checked in one event loop iteration. */
const clientsPerIteration = 1000;
/** Maximum number of groups that a node reports. */
const groupsMax = 20;

/** Counts connections by the name and the host of the client. */
export class ClientGroups {
  private readonly all = new Map<string, ClientGroup>();

  add({ name, host, connections }: ClientGroup): void {
    const id = `${host} ${name}`;
    const before = this.all.get(id)?.connections ?? 0;
    this.all.set(id, { name, host, connections: before + connections });
  }

  /** The groups with the most connections. Groups with only one are omitted. */
  get largest(): readonly ClientGroup[] {
    return [...this.all.values()]
      .filter(({ connections }) => connections > 1)
      .sort((a, b) => b.connections - a.connections)
      .slice(0, groupsMax);
  }
}

interface Parts {
  readonly clients: ReadonlyMap<number, Client>;
  readonly clock: Clock;
  readonly tracking: { modeOf(client: Client): object | null };
  readonly feedReaders: { has(client: Client): boolean };
  readonly waitedKeys: { waitOf(client: Client): ClientWait | null };
}

/** Visits all clients in batches, because there may be thousands of them. */
async function forSome(
  { clients, clock }: Pick<Parts, 'clients' | 'clock'>,
  visit: (some: readonly Client[]) => void,
): Promise<void> {
  let some: Client[] = [];
  for (const client of clients.values()) {
    if (some.push(client) < clientsPerIteration) continue;
    visit(some);
    some = [];
    await new Promise<void>((resolve) => clock.nextIteration(resolve));
  }
  visit(some);
}

export class ClientRates {
  private before: RateSample | null = null;
  private newest: RateSample | null = null;

  constructor(private readonly parts: Pick<Parts, 'clients' | 'clock'>) {}

  /** Returns the sample to compare the current counts with. */
  async sample(): Promise<RateSample> {
    const { clock } = this.parts;
    const now = clock.monotonicMs();
    const ageMs = this.newest === null ? Number.POSITIVE_INFINITY : now - this.newest.atMs;
    if (ageMs >= freshMs) {
      const isOld = ageMs > staleMs;
      const newest = await this.note(now);
      this.before = isOld ? newest : this.newest;
      this.newest = newest;
    }
    const before = this.before!;
    const restMs = before.atMs + shortestMs - now;
    if (restMs > 0) await new Promise<void>((resolve) => clock.after(restMs, resolve));
    return before;
  }

  private async note(atMs: number): Promise<RateSample> {
    const commands = new Map<number, number>();
    await forSome(this.parts, (some) => {
      for (const { id, commands: sent } of some) commands.set(id, sent);
    });
    return { atMs, commands };
  }
}

function libraryOf({ session }: Client): string {
  return `${session.libraryName} ${session.libraryVersion}`.trim();
}

/** `match` is in lower case. */
function fits(client: Client, match: string): boolean {
  if (match === '') return true;
  const { session, address } = client;
  const texts = [session.name, address, session.user.name, libraryOf(client)];
  return texts.some((text) => text.toLowerCase().includes(match));
}

function rowOf({ client, perSecond }: Rated, parts: Parts): OwnClient {
  const { tracking, feedReaders, waitedKeys } = parts;
  const { id, address, session, subscriptions, openedAtMs } = client;
  const { channels, patterns, shards } = subscriptions;
  return {
    id,
    address,
    perSecond,
    since: openedAtMs,
    name: session.name,
    user: session.user.name,
    library: libraryOf(client),
    tracks: tracking.modeOf(client) !== null || feedReaders.has(client),
    database: session.database,
    subscriptions: channels.size + patterns.size + shards.size,
    waits: waitedKeys.waitOf(client),
  };
}

export interface BusiestClientsParts extends Parts {
  readonly clientRates: ClientRates;
  readonly budget: ClientsBudget;
  readonly stats: { readonly evictedClients: number };
}

function memoryOf({ budget, stats }: BusiestClientsParts): ClientsMemory {
  const { bytesMax, usedBytes, waitingCount, largest } = budget;
  return { bytesMax, usedBytes, waiting: waitingCount, evicted: stats.evictedClients, largest };
}

export async function busiestClients(
  parts: BusiestClientsParts,
  count: number,
  match: string,
): Promise<BusiestClients> {
  const { clock, clientRates } = parts;
  const before = await clientRates.sample();
  const seconds = (clock.monotonicMs() - before.atMs) / 1000;
  const wanted = match.toLowerCase();
  let [total, found] = [0, 0];
  let busiest: Rated[] = [];
  const groups = new ClientGroups();
  await forSome(parts, (some) => {
    const shown = some.filter(({ isOfConsole }) => !isOfConsole);
    const fitting = shown.filter((client) => fits(client, wanted));
    total += shown.length;
    found += fitting.length;
    for (const { session, address } of fitting) {
      groups.add({ name: session.name, host: address.replace(/:\d+$/, ''), connections: 1 });
    }
    const rated = fitting.map((client) => {
      const sent = client.commands - (before.commands.get(client.id) ?? 0);
      return { client, perSecond: Math.round((sent / seconds) * 10) / 10 };
    });
    busiest = [...busiest, ...rated].sort((a, b) => b.perSecond - a.perSecond).slice(0, count);
  });
  const clients = busiest.map((each) => rowOf(each, parts));
  return { total, found, clients, groups: groups.largest, memory: memoryOf(parts) };
}

/** Answers the request `clients` of another node. */
export function clientsFor(
  parts: BusiestClientsParts,
  details: unknown,
): Promise<BusiestClients> | undefined {
  const { count, match } = Object(details) as { count?: unknown; match?: unknown };
  const isCount = Number.isInteger(count) && Number(count) <= inspectionLimits.clientsShownMax;
  return isCount && typeof match === 'string'
    ? busiestClients(parts, Number(count), match)
    : undefined;
}

interface EndParts extends Pick<Parts, 'clients'> {
  readonly waitingClients: { whenDequeued(clients: readonly Client[]): Promise<void> | null };
}

/**
 * Closes a client on behalf of another node, which has checked the user's permissions. Returns
 * false if there is no such client. Like CLIENT KILL, it only returns once the leader has removed a
 * blocked client from the wait queue.
 */
export async function endClient(
  { clients, waitingClients }: EndParts,
  id: number,
): Promise<boolean> {
  const client = clients.get(id);
  if (client === undefined) return false;
  client.close();
  await waitingClients.whenDequeued([client]);
  return true;
}
