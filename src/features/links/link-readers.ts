/**
 * Manages this node's connections from the clusters that copy keys from this one. A reader's first
 * request registers it, and from then on all nodes record the changes that it needs.
 */

import type { GroupReport } from '../../group/group-report.js';
import type { PeerRpc } from '../../group/peer-rpc.js';
import { limits } from '../../limits.js';
import type { Clock } from '../../ports.js';
import type { Client } from '../../server/clients/client.js';
import { jsonText, ownNameSetting } from '../../statemachine/api/links.js';
import { linkLimits } from './limits.js';
import { withHomeSettled, withReader } from './lines.js';
import type { LinkChanges, SettingChange } from './link-changes.js';
import type { LinkRequest } from './link-messages.js';
import { LinkReader, type LinkReaderParts } from './link-reader.js';
import { ownName, readerPrefix, readersIn } from './link-settings.js';
import { callerOf, prefixStatesIn, settingsOf } from './prefix-states.js';

/** What a node reports about a cluster that copies keys from it. */
export interface ReaderReport {
  readonly name: string;
  /** The `acknowledged` index of that cluster's LinkReader. */
  readonly acknowledged: number;
  /** That LinkReader's `evicted` count. */
  readonly evicted: number;
}

export interface LinkReadersParts extends LinkReaderParts {
  readonly report: Pick<GroupReport, 'clusterId'>;
  readonly linkChanges: LinkChanges;
  readonly peerRpc: PeerRpc;
}

/**
 * How often the other nodes are polled for a reader's progress, and the minimum timeout for that.
 */
const askOthersMs = 50;

export class LinkReaders {
  private readonly byClient = new Map<Client, LinkReader>();

  constructor(private readonly parts: LinkReadersParts) {
    parts.sharedSettings.onSettings(() => {
      for (const reader of this.byClient.values()) reader.check();
    });
  }

  find(client: Client): LinkReader | null {
    return this.byClient.get(client) ?? null;
  }

  forget(client: Client): void {
    this.byClient.get(client)?.end();
    this.byClient.delete(client);
  }

  get reports(): readonly ReaderReport[] {
    return [...this.byClient.values()].map(({ asked, acknowledged, evicted }) => ({
      name: asked.reader,
      acknowledged,
      evicted,
    }));
  }

  /**
   * Reports our readers' progress to a caller that is waiting for them to reach the log index
   * `upTo`. It also makes this node send them all changes up to that index without delay.
   */
  answer(upTo: unknown): readonly ReaderReport[] {
    if (typeof upTo === 'number') {
      for (const reader of this.byClient.values()) reader.hurry(upTo);
    }
    return this.reports;
  }

  /**
   * Registers a reader and opens its connection. Returns an error message if that isn't possible.
   */
  async open(client: Client, asked: LinkRequest): Promise<LinkReader | string> {
    const { group, report, linkChanges } = this.parts;
    this.forget(client);
    const error = await linkChanges.change(() => this.registration(asked));
    if (error !== null) return error;
    await group.catchUp();
    const reader = LinkReader.open(asked, report.clusterId ?? '', this.parts);
    if (typeof reader === 'string') return reader;
    if (!client.closed) this.byClient.set(client, reader);
    return reader;
  }

  /** Returns the setting changes that register a reader, or an error message. */
  private registration(asked: LinkRequest): readonly SettingChange[] | string {
    const { sharedSettings, group, linkChanges } = this.parts;
    const own = ownName(sharedSettings);
    if (own !== null && own !== asked.source) {
      return `ERR this cluster is called '${own}', not '${asked.source}'`;
    }
    if (asked.reader === asked.source) return `ERR both clusters are called '${asked.source}'`;
    const readers = readersIn(sharedSettings);
    const known = readers.find(({ name }) => name === asked.reader);
    if (known === undefined && readers.length >= linkLimits.linkReadersMax) {
      return 'ERR too many clusters copy keys from here: remove one with TGCACHE LINK REMOVE';
    }
    const prefixStateOf = prefixStatesIn(sharedSettings, asked.source);
    const line = linkChanges.newLine();
    const all = new Set([...asked.linked, ...Object.keys(known?.prefixes ?? {})]);
    const next = [...all].map((prefix) => {
      const state = prefixStateOf(prefix);
      const others = state.readers.filter((name) => name !== asked.reader);
      return asked.linked.includes(prefix)
        ? { prefix, state: withReader(state, callerOf(asked, prefix), line) }
        : { prefix, state: withHomeSettled({ ...state, readers: others }) };
    });
    const since = group.appliedIndex;
    // Before a prefix's home moves, its index may be set to MAX_SAFE_INTEGER to force a full copy,
    // so cap it at the current index.
    const prefixes = next
      .filter(({ state }) => state.readers.includes(asked.reader))
      .map(({ prefix }) => [prefix, Math.min(known?.prefixes[prefix] ?? since, since)]);
    return [
      [ownNameSetting, asked.source],
      [readerPrefix + asked.reader, jsonText(Object.fromEntries(prefixes))],
      ...next.flatMap(({ prefix, state }) => settingsOf(prefix, state)),
    ];
  }

  /**
   * Waits until a reader has all changes up to `index`, whichever node it is connected to. Returns
   * the report that proves it, null on a timeout, or an error message.
   */
  async wait(
    name: string,
    index: number,
    untilMs: number,
    isOver: () => boolean,
  ): Promise<ReaderReport | string | null> {
    const { sharedSettings, clock, peerRpc } = this.parts;
    if (!readersIn(sharedSettings).some((reader) => reader.name === name)) {
      return `ERR no cluster '${name}' copies keys from here`;
    }
    const hasAll = (reader: ReaderReport) => reader.name === name && reader.acknowledged >= index;
    for (;;) {
      const here = this.answer(index).find(hasAll);
      if (here !== undefined) return here;
      const leftMs = Math.max(askOthersMs, untilMs - clock.monotonicMs());
      const answerMs = Math.min(limits.rpcTimeoutMs, leftMs);
      const answers = await peerRpc.callAll('link-readers', index, answerMs);
      const there = [...answers.values()].filter(Array.isArray).flat().find(hasAll);
      if (there !== undefined) return there;
      if (isOver() || clock.monotonicMs() >= untilMs) return null;
      await sleep(clock, Math.min(askOthersMs, untilMs - clock.monotonicMs()));
    }
  }
}

export function sleep(clock: Pick<Clock, 'after'>, ms: number): Promise<void> {
  return new Promise((resolve) => clock.after(ms, resolve));
}
