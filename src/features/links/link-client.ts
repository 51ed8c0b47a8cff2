/**
 * Runs one link on the leader: reads keys and their changes from another cluster, and writes them
 * to this cluster's log. Each batch is logged together with the position that it reaches. So after
 * any failure, the link resumes exactly after the last applied batch, even with a new leader here
 * or another node there.
 */

import type { GroupReport } from '../../group/group-report.js';
import { LogWriter } from '../../group/log-writer.js';
import type { LinkStatus } from '../../group/node-reports.js';
import { limits } from '../../limits.js';
import type { Logger } from '../../log.js';
import { formatHostPort, type HostPort, readHostPort } from '../../net/host-port.js';
import type { Credentials } from '../../net/tls/credentials.js';
import type { Clock } from '../../ports.js';
import type { Reply } from '../../resp/reply.js';
import { capacityText } from '../../statemachine/api/admission.js';
import {
  changedError,
  decodePrefix,
  Form,
  formText,
  type Home,
  type LinkPosition,
  linkApplySpec,
  type NextPosition,
  packWords,
} from '../../statemachine/api/links.js';
import { deletionsIn, faultIn } from './copied-batch.js';
import { LackingKeys } from './lacking-keys.js';
import { linkLimits } from './limits.js';
import { refusedText, replacedText } from './line-texts.js';
import { foundEmpty } from './lines.js';
import { LinkConnection, type LinkConnectionParts } from './link-connection.js';
import { LinkHomes, type LinkHomesParts, Outdated } from './link-homes.js';
import type { BatchHead, LinkRequest } from './link-messages.js';
import { batchHeadIn, type Opened, oldReleaseError, openedIn, originsIn } from './link-messages.js';
import { homesIn, type LinkDefinition, ownName, positionOf } from './link-settings.js';
import { nestingError } from './nesting.js';
import { hasKeys, visitPrefixes } from './prefix-scan.js';
import { allPrefixStates, prefixStatesIn, settingsOf } from './prefix-states.js';

export interface LinkClientParts extends LinkConnectionParts, LinkHomesParts {
  readonly report: Pick<GroupReport, 'clusterId'>;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Returns this node's TLS certificates. Rejects if their files can't be used. */
  readonly loadCredentials: () => Promise<Credentials>;
  /** Called when a link has learned the other cluster's view of the homes. */
  readonly onContact: () => void;
}

/**
 * The delay before reconnecting after an error. It doubles with each failure, up to the maximum.
 */
const pauseMsMin = 100;
const pauseMsMax = 5000;
/** Timeout for logging a batch, which may be slow while this cluster is overloaded. */
const replyTimeoutMs = 10_000;
/** How often the position is stored when no key has changed. */
const storedEveryMs = 60_000;
/** A warning is logged if a link stays behind for this long. It is checked every `checkDelayMs`. */
const delayMsMax = 30_000;
const checkDelayMs = 5000;
const noPosition: LinkPosition = { batch: 0, at: '', prefixes: [], copy: null };

/** The current connection, with the source's answer to OPEN. */
interface Session extends Opened {
  readonly connection: LinkConnection;
  readonly linkHomes: LinkHomes;
  readonly wanted: readonly Uint8Array[];
}

/** A request in flight for a batch. `keys` is the number of lacking keys that it asks for. */
interface NextBatch {
  readonly reply: Promise<Reply>;
  readonly keys: number;
}

const fullText =
  'the memory of this cluster is full: raise its limit, or let it evict the keys that their home ' +
  'evicts';

export class LinkClient {
  private state: LinkStatus['state'] = 'waits';
  private error: string | null = null;
  private share = 0;
  /** The number of the source's log entries that haven't been applied here, or null if unknown. */
  private behindEntries: number | null = null;
  /** The monotonic time at which the link was last up to date, or null if it never was. */
  private currentMs: number | null = null;
  /**
   * Totals since this client started: keys written, bytes from closed connections, and full copies.
   */
  private keys = 0;
  private bytes = 0;
  private copies = 0;
  private isStopped = false;
  /** True if the other cluster has answered since this node became the leader. */
  hasContact = false;
  private session: Session | null = null;
  private connection: LinkConnection | null = null;
  private readonly writer: LogWriter;
  private position = noPosition;
  /** The position of the last batch received, which may be ahead of the stored position. */
  private reached = '';
  private lacking = new LackingKeys();
  /** Set once memory is full. Up to this index in the source's log, only deletions are applied. */
  private deletesUntil: number | null = null;
  /** The monotonic time at which the position was last stored. */
  private storedMs = 0;
  /** The number of consecutive source nodes that no longer have the changes after our position. */
  private tooOldCount = 0;
  /** True if the previous connection was dropped because its node is the source's leader. */
  private hasLeftLeader = false;
  private wake: () => void = () => {};
  private readonly startedMs: number;
  /** True while the link is reported as out of date in the node's log. */
  private isLate = false;
  private readonly endChecks: () => void;

  constructor(
    readonly name: string,
    readonly definition: LinkDefinition,
    private readonly parts: LinkClientParts,
  ) {
    this.writer = new LogWriter(parts.group, parts.clock);
    this.startedMs = parts.clock.monotonicMs();
    this.endChecks = parts.clock.every(checkDelayMs, () => this.checkDelay());
    void this.run();
  }

  get status(): LinkStatus {
    const { name, share, behindEntries, keys, copies, connection } = this;
    const error = this.error ?? this.nestingError;
    const isConnected = this.session !== null;
    return {
      name,
      error,
      share,
      behindEntries,
      keys,
      copies,
      state: isConnected && error === null ? this.state : 'waits',
      server: isConnected ? formatHostPort(this.session!.connection.address) : null,
      behindMs: this.behindMs,
      bytes: this.bytes + (connection?.bytes ?? 0),
    };
  }

  /** Describes a conflict between this link and an overlapping prefix, or is null without one. */
  private get nestingError(): string | null {
    const { session } = this;
    if (session === null) return null;
    const all = allPrefixStates(this.parts.sharedSettings);
    const errorOf = (prefix: string) => nestingError(all, prefix, originsIn(session, prefix));
    return this.definition.prefixes.map(errorOf).find((error) => error !== null) ?? null;
  }

  /**
   * The time since the link was last up to date, or since this leader started it if it never was.
   */
  private get behindMs(): number {
    return this.parts.clock.monotonicMs() - (this.currentMs ?? this.startedMs);
  }

  private checkDelay(): void {
    const { logger } = this.parts;
    const delayMs = this.behindMs;
    const isLate = delayMs > delayMsMax && this.status.state !== 'copies';
    if (isLate === this.isLate) return;
    this.isLate = isLate;
    if (isLate) {
      const details = { link: this.name, delayMs: Math.round(delayMs), error: this.status.error };
      logger.warn(details, "the link's keys are out of date");
    } else logger.info({ link: this.name }, "the link's keys are up to date again");
  }

  stop(): void {
    this.endChecks();
    this.isStopped = true;
    this.session?.linkHomes.end();
    this.connection?.close();
    this.wake();
  }

  /**
   * Called when the shared settings have changed. Reconnects if the homes or the position were
   * changed.
   */
  check(): void {
    const { session } = this;
    if (session === null) return;
    const isReset = positionOf(this.parts.sharedSettings, this.name) === null;
    if (isReset && this.position !== noPosition) session.linkHomes.end();
    if (session.linkHomes.isOutdated()) session.connection.close();
  }

  private get servers(): readonly HostPort[] {
    return this.definition.servers.split(',').map((server) => readHostPort(server)!);
  }

  private async run(): Promise<void> {
    let pauseMs = pauseMsMin;
    for (let attempt = 0; !this.isStopped; attempt++) {
      const before = this.keys + this.copies;
      try {
        await this.follow(this.servers[attempt % this.servers.length]!);
        pauseMs = pauseMsMin;
      } catch (error) {
        const isOutdated = error instanceof Outdated;
        // Don't log the error here. `checkDelay` does that if the link stays down.
        if (!isOutdated) this.error = error instanceof Error ? error.message : String(error);
        const hasWorked = isOutdated || this.keys + this.copies > before;
        pauseMs = hasWorked ? pauseMsMin : Math.min(2 * pauseMs, pauseMsMax);
      }
      this.disconnect();
      if (!this.isStopped) await this.pause(pauseMs);
    }
  }

  private pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.parts.clock.after(ms, resolve);
      this.wake = () => {
        cancel();
        resolve();
      };
    });
  }

  private disconnect(): void {
    this.bytes += this.connection?.bytes ?? 0;
    this.connection?.close();
    this.connection = null;
    this.session = null;
    this.behindEntries = null;
  }

  /** Copies keys from one node until the connection ends. */
  private async follow(server: HostPort): Promise<void> {
    const { group, sharedSettings, logger } = this.parts;
    if (!(await group.catchUp())) throw new Error('this cluster has no leader');
    await this.checkPending();
    this.position = positionOf(sharedSettings, this.name) ?? noPosition;
    const credentials = this.definition.tls ? await this.parts.loadCredentials() : null;
    const connection = LinkConnection.open(server, credentials, this.parts);
    this.connection = connection;
    await connection.login(this.definition);
    const linkHomes = new LinkHomes(this.name, this.definition.prefixes, this.parts);
    const opened = this.isStopped ? null : await this.open(connection, linkHomes);
    if (opened === null || this.isStopped || this.leaves(opened)) return;
    if (this.wouldLoseKeys(opened, linkHomes)) {
      // Take no keys, but still learn whether a home has moved.
      await linkHomes.open({ ...opened, served: [] });
      throw new Error(replacedText(this.name));
    }
    this.session = { ...opened, connection, linkHomes, wanted: opened.served.map(decodePrefix) };
    // A home may have moved while we were waiting for the answer.
    this.check();
    if (connection.isClosed) return;
    const error = refusedText(opened.refused, this.name, ownName(sharedSettings) ?? '');
    if (error !== null && error !== this.error) {
      logger.warn(
        { link: this.name, error },
        "the other cluster rejected one of the link's prefixes",
      );
    }
    this.error = error;
    this.tooOldCount = 0;
    this.lacking = new LackingKeys();
    this.deletesUntil = null;
    await this.dropUnserved(this.session);
    await linkHomes.open(opened);
    this.reached = this.position.at;
    this.hasContact = true;
    this.parts.onContact();
    await this.readBatches(this.session);
  }

  /**
   * Returns true if the source would replace keys that we copied from its predecessor. A restored
   * or recovered cluster has a new ID and may lack writes, which then only exist here. The link
   * waits until the operator clears its position (COPY) or makes this cluster the home (FORCE).
   */
  private wouldLoseKeys({ cluster, served }: Opened, { asked, continued }: LinkHomes): boolean {
    const { at, prefixes, copy } = this.position;
    if (served.length === 0 || at === '' || at.startsWith(`${cluster} `)) return false;
    const copied = [...prefixes, ...(copy?.prefixes ?? [])];
    return copied.some((prefix) => asked.includes(prefix) && continued.has(prefix));
  }

  /**
   * Verifies that a pending link without REPLACE won't overwrite any keys. LINK ADD has already
   * looked for them, but clients could still write during that scan. They can't now that the link
   * is pending, so only this second scan is conclusive.
   */
  private async checkPending(): Promise<void> {
    const { sharedSettings, linkChanges } = this.parts;
    const homes = homesIn(sharedSettings);
    const { prefixes } = this.definition;
    const kept = prefixes.filter((prefix) => homes.get(prefix)?.keepsKeys);
    // A pending link that was stored by 0.5.0 or earlier has no home.
    const pending = [...kept, ...prefixes.filter((prefix) => !homes.has(prefix))];
    if (pending.length === 0) return;
    if (await hasKeys(this.parts, kept)) {
      throw new Error(
        'keys were written under its prefixes while the link was added: remove it, or add it ' +
          'again with REPLACE',
      );
    }
    const error = await linkChanges.change(() => {
      if (this.isStopped) return [];
      const prefixStateOf = prefixStatesIn(sharedSettings);
      return pending.flatMap((prefix) => settingsOf(prefix, foundEmpty(prefixStateOf(prefix))));
    });
    if (error !== null) throw new Error(`this cluster has not stored the homes: ${error}`);
  }

  /**
   * Returns true if we should try another of the source's nodes, because we have reached its
   * leader, which is its busiest node. It never does so twice in a row, in case only the leader can
   * be reached.
   */
  private leaves({ isLeader }: Opened): boolean {
    this.hasLeftLeader = isLeader && !this.hasLeftLeader && this.servers.length > 1;
    return this.hasLeftLeader;
  }

  /** Sends OPEN and returns the answer, or null if another node should be tried. */
  private async open(
    connection: LinkConnection,
    { asked: prefixes, known: homes, continued }: LinkHomes,
  ): Promise<Opened | null> {
    const { sharedSettings } = this.parts;
    const { at, copy } = this.position;
    const [cluster, sourcePosition] = at.split(' ') as [string, string?];
    const copies = (copy?.prefixes ?? []).filter((prefix) => continued.has(prefix));
    const has = this.position.prefixes.filter((prefix) => continued.has(prefix));
    const request: LinkRequest = {
      reader: ownName(sharedSettings) ?? '',
      source: this.name,
      linked: this.definition.prefixes,
      prefixes,
      has,
      copies,
      from: sourcePosition === undefined ? null : { cluster, at: sourcePosition },
      copiesAgain: this.tooOldCount >= this.servers.length,
      bytesPerSecond: this.definition.bytesPerSecond,
      homes: Object.fromEntries(
        [...homes].map(([prefix, { home, epoch, via, line }]) => [
          prefix,
          { home, epoch, via, line },
        ]),
      ),
      // A full copy that has begun must be completed, because its end deletes the keys that it
      // didn't send.
      lastHomeOf: prefixes.filter((each) => homes.get(each)?.isLast && !copies.includes(each)),
      takesRefused: true,
    };
    const reply = await connection.ask('TGCACHE', 'LINK-READ', 'OPEN', JSON.stringify(request));
    if (!(reply instanceof Error)) {
      const opened = openedIn(String(reply));
      if (typeof opened === 'string') {
        const tooOld = oldReleaseError(String(reply), 'origins');
        throw tooOld === null ? wrongAnswer(opened) : new Error(tooOld);
      }
      if (areIn(opened.served, prefixes)) return opened;
      throw wrongAnswer('served: a prefix that this cluster has not asked for');
    }
    if (reply.message.startsWith('REOPEN ')) return null;
    if (!reply.message.startsWith('TOOOLD ')) throw reply;
    this.tooOldCount++;
    return null;
  }

  /**
   * Removes prefixes from the stored position, and from any interrupted full copy, if this link no
   * longer supplies them or something else has written their keys since. They will be copied in
   * full if they come back. A link that currently supplies nothing keeps its position, so that its
   * keys still count as complete.
   */
  private async dropUnserved({ served, linkHomes }: Session): Promise<void> {
    const { at, prefixes, copy } = this.position;
    const goesOn = (prefix: string) => served.includes(prefix) && linkHomes.continued.has(prefix);
    const waits = (prefix: string) => served.length === 0 && linkHomes.continued.has(prefix);
    const kept = prefixes.filter((prefix) => goesOn(prefix) || waits(prefix));
    const dropped = (copy?.prefixes ?? []).filter((prefix) => !goesOn(prefix));
    if (kept.length === prefixes.length && dropped.length === 0) return;
    await this.write({ at, prefixes: kept, copies: 'keep', dropped }, {}, []);
  }

  /**
   * Requests and applies batches until the connection ends. Requests are pipelined, so that latency
   * doesn't limit throughput: each applied batch triggers one new request.
   */
  private async readBatches(session: Session): Promise<void> {
    const { connection } = session;
    // If we are a prefix's home, we ask for none of its keys, and can normally acknowledge the
    // source's changes anyway. But if the source has refused the prefix because it believes in a
    // different home, we lack its writes, and must not acknowledge anything. That doesn't apply if
    // it doesn't know the home yet, or doesn't share the prefix.
    const agrees = Object.values(session.refused).every(
      (reason) => reason === 'pending' || reason === 'unlinked',
    );
    const coming: NextBatch[] = [];
    const request = (index: number) => {
      const lacking = this.lacking.ask(linkLimits.linkBatchKeysMax);
      const { evictedLinked } = this.parts.group.keyspace().stats;
      const words = ['EVICTED', String(evictedLinked), ...lacking.flatMap(({ words }) => words)];
      const reply = connection.ask('TGCACHE', 'LINK-READ', 'NEXT', String(index), ...words);
      coming.push({ reply, keys: lacking.length });
    };
    for (let left: number = linkLimits.linkBatchesInFlight; left > 0; left--) request(0);
    while (!this.isStopped) {
      const next = coming.shift()!;
      const reply = await next.reply;
      if (reply instanceof Error) {
        if (this.isStopped || reply.message.startsWith('REOPEN ')) return;
        if (connection.isClosed && session.linkHomes.isOutdated()) return;
        throw reply;
      }
      const [head, ...words] = Array.isArray(reply) ? (reply as readonly Reply[]) : [];
      const batch = batchHeadIn(String(head));
      if (typeof batch === 'string') throw wrongAnswer(batch);
      const fault = faultIn(words, session.wanted, this.parts.group.keyspace().level);
      if (fault !== null) throw wrongAnswer(fault);
      if (!areIn(batch.copying, session.served)) throw wrongAnswer('copying: an unknown prefix');
      this.lacking.received(next.keys);
      await this.take(session, batch, words);
      const isServed = agrees && session.served.length === session.linkHomes.asked.length;
      const isComplete = isServed && batch.copying.length === 0 && this.lacking.isEmpty;
      request(isComplete && this.deletesUntil === null ? completeIndex(batch.at) : 0);
    }
  }

  private async take(
    { cluster, served, linkHomes }: Session,
    batch: BatchHead,
    words: readonly Reply[],
  ): Promise<void> {
    if (this.deletesUntil !== null) return this.onlyDelete(this.deletesUntil, batch, words);
    const { clock, logger } = this.parts;
    const { copying, isFirst } = batch;
    const at = `${cluster} ${batch.at}`;
    const isEnd = this.position.copy !== null && copying.length === 0;
    if (isFirst) {
      this.copies++;
      logger.info({ link: this.name, prefixes: copying }, 'the link is copying all keys');
      this.lacking.restart();
    }
    await linkHomes.hear(batch.homes, served);
    if (isEnd) await this.removeOthers();
    const hasHomes = copying.length === 0 && linkHomes.hasOffers;
    const homes = hasHomes && this.lacking.isEmpty ? linkHomes.grants() : {};
    const hasNews = words.length > 0 || isFirst || isEnd || hasHomes;
    const isDue = at !== this.position.at && clock.monotonicMs() - this.storedMs > storedEveryMs;
    if (served.length > 0 && (hasNews || isDue)) {
      const prefixes = served.filter((prefix) => !copying.includes(prefix));
      const copies = isFirst ? copying : isEnd ? null : 'keep';
      const next = { at: this.lacking.positionBefore(at), prefixes, copies } as const;
      if (!(await this.write(next, homes, words))) {
        return this.onlyDelete(completeIndex(batch.at) + batch.behind, batch, words);
      }
      // Each key takes three words: its form, its name and its value.
      this.keys += words.length / 3;
    }
    if (hasHomes) await linkHomes.complete();
    this.reached = at;
    const state = served.length === 0 ? 'idle' : copying.length > 0 ? 'copies' : 'follows';
    this.state = this.error === null ? state : 'waits';
    this.share = batch.share;
    // During a full copy, a count of log entries wouldn't include the keys that are still to come.
    this.behindEntries = copying.length > 0 ? null : batch.behind;
    const bringsAll = this.error === null && served.length === linkHomes.asked.length;
    if (bringsAll && this.behindEntries === 0) this.currentMs = clock.monotonicMs();
  }

  /**
   * Applies only a batch's deletions, which may free memory when this cluster is full. The position
   * doesn't advance, so the skipped changes come again on the next connection.
   */
  private async onlyDelete(
    untilIndex: number,
    batch: BatchHead,
    words: readonly Reply[],
  ): Promise<void> {
    this.deletesUntil = untilIndex;
    const { at, prefixes } = this.position;
    const deletions = deletionsIn(words);
    if (deletions.length > 0) await this.write({ at, prefixes, copies: 'keep' }, {}, deletions);
    if (words.length === 0 || completeIndex(batch.at) >= untilIndex) throw new Error(fullText);
  }

  /**
   * Logs a batch and waits until it is applied. Returns false if there is no memory for its keys.
   */
  private async write(
    next: NextPosition,
    homes: Readonly<Record<string, Home>>,
    words: readonly Reply[],
  ): Promise<boolean> {
    const { batch } = this.position;
    const hasHomes = Object.keys(homes).length > 0;
    const position = JSON.stringify({ ...next, version: this.session!.linkHomes.version() });
    const outcome = await this.writer.write(
      linkApplySpec,
      [
        this.name,
        String(batch),
        position,
        hasHomes ? JSON.stringify(homes) : '',
        ...words.map((word) => (Array.isArray(word) ? packed(word) : (word as Buffer))),
      ],
      replyTimeoutMs,
    );
    if ('refusal' in outcome && outcome.refusal === 'out-of-memory') return false;
    if ('refusal' in outcome) throw new Error(`this cluster refused a batch: ${outcome.refusal}`);
    const { reply } = outcome;
    // This matches the OOM error for a command that would exceed a node's capacity.
    if (reply instanceof Error && reply.message.startsWith(capacityText(''))) return false;
    if (reply instanceof Error && reply.message === changedError)
      return this.write(next, homes, words);
    if (reply instanceof Error) throw reply;
    this.position = positionOf(this.parts.sharedSettings, this.name) ?? noPosition;
    this.storedMs = this.parts.clock.monotonicMs();
    // This is the position from which the batch would be sent again. There is no such position if
    // the batch starts a full copy.
    const before = Array.isArray(next.copies) ? '' : this.reached;
    // The reply lists the keys whose changed members couldn't be applied, because we lack them.
    for (const nth of reply as readonly Reply[]) {
      const [form, key] = words.slice(3 * Number(nth)) as [Buffer, Buffer];
      // The form's second word is the key's database.
      this.lacking.add(String(form).split(' ')[1]!, key, before);
    }
    return true;
  }

  /**
   * Ends a full copy by deleting the keys that it didn't touch, since the source doesn't have them.
   */
  private async removeOthers(): Promise<void> {
    const { prefixes, since } = this.position.copy!;
    let found: Buffer[] = [];
    const remove = async () => {
      const { at, prefixes: has } = this.position;
      if (found.length > 0) await this.write({ at, prefixes: has, copies: 'keep' }, {}, found);
      found = [];
      return !this.isStopped;
    };
    await visitPrefixes(this.parts, prefixes.map(decodePrefix), (keyspace, record) => {
      if (!keyspace.versions.isUnchanged(record, since)) return true;
      const start = keyspace.keyStart(record);
      const key = keyspace.keyBuffer(record).slice(start, start + keyspace.keyLength(record));
      const form = formText(Form.gone, keyspace.databaseOf(record), 0);
      found.push(Buffer.from(form), Buffer.from(key), Buffer.alloc(0));
      return found.length < 3 * limits.jobKeysAtOnce ? true : remove();
    });
    await remove();
  }
}

const areIn = (some: readonly string[], all: readonly string[]) =>
  some.every((each) => all.includes(each));

function wrongAnswer(fault: string): Error {
  return new Error(`the other cluster has sent what this version does not understand (${fault})`);
}

/**
 * Returns the last index in the source's log whose changes are all included in a position. For
 * example, `42` gives 42, but `42-3` is in the middle of that entry and gives 41.
 */
function completeIndex(at: string): number {
  return Number.parseInt(at, 10) - (at.includes('-') ? 1 : 0);
}

function packed(commands: readonly Reply[]): Uint8Array {
  return packWords(commands as readonly (readonly Buffer[])[]);
}
