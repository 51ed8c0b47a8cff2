/**
 * Implements the operator commands for links: adding, pausing and removing them, moving a prefix's
 * home, and comparing keys. They only change shared settings, so any node accepts them, and the
 * leader then runs the links (link-clients.ts). Methods that make a change return an error message,
 * or null on success.
 */

import type { Group } from '../../group/group.js';
import type { LinkStatus, LinksReport } from '../../group/node-reports.js';
import type { PeerRpc } from '../../group/peer-rpc.js';
import type { SharedSettings } from '../../group/shared-settings.js';
import { readHostPort } from '../../net/host-port.js';
import type { Clock } from '../../ports.js';
import {
  decodePrefix,
  encodePrefix,
  type Home,
  isName,
  jsonText,
  linkPrefix,
  ownNameSetting,
  positionPrefix,
} from '../../statemachine/api/links.js';
import { linkLimits } from './limits.js';
import {
  isPending,
  type Origin,
  withHomeForced,
  withHomeMoved,
  withLinkAdded,
  withLinkRemoved,
} from './lines.js';
import type { LinkChanges, SettingChange } from './link-changes.js';
import { digestIn, type KnownHomes, knownHomesIn, originsIn } from './link-messages.js';
import { originsOf } from './link-offer.js';
import { type LinkReaders, sleep } from './link-readers.js';
import {
  definitionText,
  homesIn,
  isWhole,
  type LinkDefinition,
  linksIn,
  movePrefix,
  movesIn,
  ownName,
  pastPrefix,
  readerPrefix,
  readersIn,
} from './link-settings.js';
import { type LinkClients, NoAnswer } from './link-status.js';
import { addRefusal, forceRefusal, isHomeOfOverlapping, moveRefusal } from './nesting.js';
import { digestOf, type PrefixDigest } from './prefix-digest.js';
import { hasKeys, type PrefixScanParts } from './prefix-scan.js';
import { allPrefixStates, prefixesOf, prefixStatesIn, settingsOf } from './prefix-states.js';

export interface LinksParts extends PrefixScanParts {
  readonly group: Group;
  readonly clock: Clock;
  readonly sharedSettings: SharedSettings;
  readonly peerRpc: PeerRpc;
  readonly linkChanges: LinkChanges;
  readonly linkClients: LinkClients;
  readonly linkReaders: Pick<LinkReaders, 'wait'>;
}

/** A new link as an operator describes it. */
export interface NewLink {
  readonly name: string;
  /** The name to give this cluster (`AS`). It may be null if the cluster already has one. */
  readonly ownName: string | null;
  readonly servers: string;
  readonly user: string;
  readonly password: string;
  readonly tls: boolean;
  readonly prefixes: readonly string[];
  readonly bytesPerSecond: number;
  /** True if the link may overwrite and delete existing keys under its prefixes (`REPLACE`). */
  readonly replaces: boolean;
  /** True if an existing link may lose the prefixes that aren't listed here (`DROP`). */
  readonly drops: boolean;
}

/** What a link's source reports about each prefix. `home` is null if the source knows none. */
type SourceHomes = ReadonlyMap<
  string,
  { readonly home: Home | null; readonly origins: readonly Origin[] }
>;

/** How long a move waits for the new home to catch up. */
const copiedWithinMs = 4000;
/**
 * How long add() waits for the source before it continues without an answer. This doesn't limit
 * replacesKeys(), which needs the answer to decide whether existing keys would be lost.
 */
const contactMs = 2000;
const checkContactMs = 10;
const noPrefix = (prefix: string) => `ERR no link has the prefix '${prefix}'`;
const noHome = (prefix: string) =>
  `ERR the home of '${prefix}' is not known, as its link is pending: see LINK LIST, or take over ` +
  'with FORCE';
const notAName = (name: string) =>
  `ERR '${name}' is not a name: use up to 64 letters, digits, and the signs . _ -`;

export class Links {
  constructor(private readonly parts: LinksParts) {}

  /** Adds a link, or redefines an existing one. */
  async add(link: NewLink): Promise<string | null> {
    const fault = faultOf(link);
    if (fault !== null) return fault;
    const outdated = await this.parts.linkChanges.catchUp();
    if (outdated !== null) return outdated;
    if (!link.replaces && (await this.replacesKeys(link))) {
      return (
        'ERR there are keys under these prefixes, which the link would replace or delete: add ' +
        'REPLACE to allow that'
      );
    }
    const { sharedSettings, linkChanges, clock } = this.parts;
    const all = allPrefixStates(sharedSettings);
    // Ask the source about the prefixes that may conflict with ours: those that are already linked
    // and would be replaced, and those that overlap a prefix whose home is this cluster.
    const shared = link.prefixes.filter(
      (prefix) => (link.replaces && all.has(prefix)) || isHomeOfOverlapping(all, prefix),
    );
    const theirs = await Promise.race([this.askHomes(link, shared), sleep(clock, contactMs)]);
    const error = await linkChanges.change(() => this.withLink(link, theirs ?? new Map()));
    if (error === null) await this.firstContact(link);
    return error;
  }

  /**
   * Gives a pending link time to join its source's lineage. Otherwise, a link in the opposite
   * direction that is added right afterwards would be pending too, and each would wait for the
   * other.
   */
  private async firstContact({ name, prefixes, servers }: NewLink): Promise<void> {
    const { sharedSettings, clock } = this.parts;
    const untilMs = clock.monotonicMs() + contactMs;
    while (clock.monotonicMs() < untilMs) {
      const homes = homesIn(sharedSettings);
      if (!prefixes.some((prefix) => isPending(homes.get(prefix) ?? null))) return;
      const status = (await this.statuses()).find((each) => each.name === name);
      if (status?.state === 'paused') return;
      // Stop on an error, unless one of several nodes was unreachable and the next may still
      // answer.
      if (status?.error && (status.server !== null || !servers.includes(','))) return;
      await sleep(clock, checkContactMs);
    }
  }

  private async replacesKeys(link: NewLink): Promise<boolean> {
    const prefixStateOf = prefixStatesIn(this.parts.sharedSettings);
    // A link back from one of our readers doesn't overwrite keys whose home is here.
    const prefixes = link.prefixes.filter((prefix) => {
      const { own, home, links, readers } = prefixStateOf(prefix);
      return !links.includes(link.name) && !(home?.home === own && readers.includes(link.name));
    });
    if (!(await hasKeys(this.parts, prefixes))) return false;
    // There are keys, but replacing them is harmless if they are copies of the same data that the
    // source has. That is only possible if we are their home or a link already supplies them. Any
    // other keys may have been written here, even if their home is now elsewhere.
    const shared = prefixes.filter((prefix) => {
      const { own, home, links } = prefixStateOf(prefix);
      return home?.home === own || (links.length > 0 && !isPending(home));
    });
    const theirs = await this.askHomes(link, shared);
    // Nothing is lost if both clusters copy the same home, or if the source has no home and sends
    // no keys.
    const isCopy = (prefix: string) => {
      const home = theirs.get(prefix)?.home;
      if (home === undefined) return false;
      return home === null || home.epoch === 0 || home.home === prefixStateOf(prefix).home?.home;
    };
    return hasKeys(
      this.parts,
      prefixes.filter((prefix) => !isCopy(prefix)),
    );
  }

  /** Asks the source for its home of each prefix. The result is empty if it doesn't answer. */
  private async askHomes(link: NewLink, prefixes: readonly string[]): Promise<SourceHomes> {
    if (prefixes.length === 0) return new Map();
    const words = ['TGCACHE', 'LINK-READ', 'HOMES', ...prefixes];
    const reply = await this.parts.linkClients.ask(link, words);
    const answer = reply instanceof Error ? reply.message : knownHomesIn(String(reply));
    if (typeof answer === 'string') return new Map();
    const homes = new Map(Object.entries(answer.homes));
    return new Map(
      prefixes.map((prefix) => [
        prefix,
        { home: homes.get(prefix) ?? null, origins: originsIn(answer, prefix) },
      ]),
    );
  }

  /** Returns the homes that this cluster knows for these prefixes, or an error message. */
  async homesOf(prefixes: readonly string[]): Promise<KnownHomes | string> {
    const outdated = await this.parts.linkChanges.catchUp();
    if (outdated !== null) return outdated;
    const prefixStateOf = prefixStatesIn(this.parts.sharedSettings);
    const homes = prefixes.flatMap((prefix) => {
      const { home, past } = prefixStateOf(prefix);
      const known = home ?? past.home;
      return known === undefined ? [] : [[prefix, known] as const];
    });
    const unknownReader = '';
    const origins = originsOf(this.parts.sharedSettings, prefixes, unknownReader);
    return { homes: Object.fromEntries(homes), origins };
  }

  private withLink(link: NewLink, theirs: SourceHomes): readonly SettingChange[] | string {
    const { sharedSettings } = this.parts;
    const { name, servers, user, password, tls, prefixes, bytesPerSecond } = link;
    const own = ownName(sharedSettings) ?? link.ownName;
    if (own === null) return 'ERR this cluster has no name yet: add AS and a name for it';
    if (link.ownName !== null && link.ownName !== own) return `ERR this cluster is called '${own}'`;
    if (name === own) return `ERR this cluster is called '${own}' itself`;
    const present = linksIn(sharedSettings).get(name);
    const dropped = (present?.prefixes ?? []).filter((prefix) => !prefixes.includes(prefix));
    if (dropped.length > 0 && !link.drops) {
      return (
        `ERR the link '${name}' also has '${dropped.join("', '")}': name all its prefixes, or ` +
        'add DROP to end the copying of the others'
      );
    }
    const others = [...linksIn(sharedSettings)].filter(([each]) => each !== name);
    const otherPrefixes = others.flatMap(([, each]) => each.prefixes);
    const overlap = overlapIn([...new Set([...otherPrefixes, ...prefixes])]);
    if (overlap !== null) return overlap;
    // If a link back had a different but overlapping prefix, the keys under both would travel in a
    // circle, and no cluster could write them.
    const fresh = prefixes.filter((prefix) => !present?.prefixes.includes(prefix));
    const circle = overlapIn([...new Set([...this.copiedBy(name), ...fresh])]);
    if (circle !== null) return `${circle}: a link back needs the same prefix as that in '${name}'`;
    const all = allPrefixStates(sharedSettings);
    for (const prefix of fresh) {
      const nested = addRefusal(all, own, prefix, theirs.get(prefix)?.origins ?? []);
      if (nested !== null) return nested;
    }
    const definition: LinkDefinition = {
      servers,
      user,
      password,
      tls,
      prefixes,
      bytesPerSecond,
      // Stay paused, since the operator may be preserving keys that the other cluster has lost.
      isPaused: present?.isPaused ?? false,
    };
    const ended = this.homesWithout(dropped, name, null);
    if (typeof ended === 'string') return ended;
    const begun = this.homesWith(link, own, theirs);
    if (typeof begun === 'string') return begun;
    return [
      [ownNameSetting, own],
      [linkPrefix + name, definitionText(definition)],
      ...ended,
      ...begun,
    ];
  }

  /** Returns the changes that a new link makes to its prefixes' homes, or an error message. */
  private homesWith(
    { name, prefixes, replaces }: NewLink,
    own: string,
    theirs: SourceHomes,
  ): readonly SettingChange[] | string {
    const { sharedSettings } = this.parts;
    const prefixStateOf = prefixStatesIn(sharedSettings, own);
    const reader = readersIn(sharedSettings).find((each) => each.name === name);
    const read = new Map(Object.entries(reader?.prefixes ?? {}));
    const changes: SettingChange[] = [];
    for (const prefix of prefixes) {
      const next = withLinkAdded(prefixStateOf(prefix), name, theirs.get(prefix)?.home, replaces);
      if (typeof next === 'string') {
        return (
          `ERR the cluster '${name}' has '${prefix}' in another lineage than this one, which ` +
          `shares these keys with '${next}': first remove the links between this cluster and ` +
          `'${next}'`
        );
      }
      if (!next.readers.includes(name)) read.delete(prefix);
      changes.push(...settingsOf(prefix, next));
    }
    if (reader !== undefined)
      changes.push([readerPrefix + name, jsonText(Object.fromEntries(read))]);
    // Forget that we were once the home of an overlapping prefix, since this link overwrites its
    // keys.
    for (const [setting] of sharedSettings.clusterSettings(pastPrefix)) {
      const former = setting.slice(pastPrefix.length);
      if (!prefixes.some((each) => each !== former && overlapIn([each, former]) !== null)) continue;
      const prefixState = prefixStateOf(former);
      if (prefixState.home !== null) continue;
      changes.push(
        ...settingsOf(former, { ...prefixState, past: { epochs: prefixState.past.epochs } }),
      );
    }
    return changes;
  }

  pause(name: string, isPaused: boolean): Promise<string | null> {
    return this.parts.linkChanges.change(() => {
      const link = linksIn(this.parts.sharedSettings).get(name);
      if (link === undefined) return noLink(name);
      return [[linkPrefix + name, definitionText({ ...link, isPaused })]];
    });
  }

  /** Starts a full copy, by clearing the link's position. */
  copyAgain(name: string): Promise<string | null> {
    return this.parts.linkChanges.change(() => {
      if (!linksIn(this.parts.sharedSettings).has(name)) return noLink(name);
      return [[positionPrefix + name, '']];
    });
  }

  /**
   * Removes the link from a cluster, and unregisters that cluster as a reader. The copied keys
   * stay, and become writable here if no other link supplies their prefix.
   */
  async remove(name: string): Promise<string | null> {
    const { sharedSettings, linkClients, linkChanges } = this.parts;
    const outdated = await linkChanges.catchUp();
    if (outdated !== null) return outdated;
    const link = linksIn(sharedSettings).get(name);
    const own = ownName(sharedSettings);
    const error = await this.forget(name);
    if (error !== null || link === undefined || own === null) return error;
    const reply = await linkClients.ask(link, ['TGCACHE', 'LINK-READ', 'CLOSE', own]);
    if (!(reply instanceof Error)) return null;
    return (
      `ERR the link is removed, but the cluster '${name}' still records changes for it: remove ` +
      `'${own}' there too (${reply.message})`
    );
  }

  private forget(name: string): Promise<string | null> {
    const { sharedSettings } = this.parts;
    return this.parts.linkChanges.change(() => {
      const link = linksIn(sharedSettings).get(name);
      const reader = readersIn(sharedSettings).find((each) => each.name === name);
      if (link === undefined && reader === undefined) return noLink(name);
      const prefixes = new Set([...(link?.prefixes ?? []), ...this.copiedBy(name)]);
      const homes = this.homesWithout([...prefixes], name, name);
      if (typeof homes === 'string') return homes;
      return [
        [linkPrefix + name, ''],
        [positionPrefix + name, ''],
        [readerPrefix + name, ''],
        ...homes,
      ];
    });
  }

  /**
   * Returns the changes for when these prefixes lose a link, a reader or both, or an error message.
   */
  private homesWithout(
    prefixes: readonly string[],
    link: string | null,
    reader: string | null,
  ): readonly SettingChange[] | string {
    const { sharedSettings } = this.parts;
    const [prefixStateOf, moves] = [prefixStatesIn(sharedSettings), movesIn(sharedSettings)];
    const changes: SettingChange[] = [];
    for (const prefix of prefixes) {
      const next = withLinkRemoved(prefixStateOf(prefix), link, reader);
      if (typeof next === 'string') {
        return (
          `ERR the cluster '${next}' copies '${prefix}' from here, and no other link would bring ` +
          `these keys: remove the link in '${next}' first, or move the home here`
        );
      }
      if (moves.get(prefix)?.to === reader) changes.push([movePrefix + prefix, '']);
      changes.push(...settingsOf(prefix, next));
    }
    return changes;
  }

  /** Returns a link's prefixes, which are empty if there is no such link, or an error message. */
  async linkedPrefixes(name: string): Promise<readonly string[] | string> {
    const { sharedSettings, linkChanges } = this.parts;
    const outdated = await linkChanges.catchUp();
    return outdated ?? linksIn(sharedSettings).get(name)?.prefixes ?? [];
  }

  /** The prefixes that another cluster copies from here. */
  copiedBy(name: string): readonly string[] {
    const reader = readersIn(this.parts.sharedSettings).find((each) => each.name === name);
    return Object.keys(reader?.prefixes ?? {});
  }

  /** Unregisters a reader that has told us that it no longer copies keys from this cluster. */
  async forgetReader(name: string): Promise<string | null> {
    return this.parts.linkChanges.change(() => {
      const homes = this.homesWithout(this.copiedBy(name), null, name);
      return typeof homes === 'string' ? homes : [[readerPrefix + name, ''], ...homes];
    });
  }

  /**
   * Moves a prefix's home, by asking the current home to hand it over. With `isIncomplete`, it
   * moves even if evictions have left the two clusters with different keys.
   */
  async moveHome(prefix: string, to: string, isIncomplete: boolean): Promise<string | null> {
    const { sharedSettings, linkClients, linkChanges } = this.parts;
    const outdated = await linkChanges.catchUp();
    if (outdated !== null) return outdated;
    const known = homesIn(sharedSettings).get(prefix);
    if (known === undefined) return noPrefix(prefix);
    if (known.epoch === 0) return noHome(prefix);
    const { home } = known;
    if (home === to) return null;
    if (home === ownName(sharedSettings)) return this.giveHome(prefix, to, isIncomplete);
    const link = linksIn(sharedSettings).get(home);
    if (link === undefined) return `ERR the home is the cluster '${home}': send this there`;
    if (link.isPaused) return `ERR the link from '${home}' is paused: resume it first`;
    const words = ['HOME', prefix, to, ...(isIncomplete ? ['INCOMPLETE'] : [])];
    const reply = await linkClients.ask(link, ['TGCACHE', 'LINK-READ', ...words]);
    if (!(reply instanceof NoAnswer)) return reply instanceof Error ? errorFrom(home, reply) : null;
    if (reply.wasSent) {
      return (
        `UNCERTAIN the cluster '${home}' has not answered, so the home may have moved, or may ` +
        `still move: LINK LIST shows where it is (${reply.message})`
      );
    }
    return (
      `ERR the home stays in the cluster '${home}', as the link does not reach it: ` +
      `${reply.message}. Only if that cluster is lost, take over with FORCE`
    );
  }

  /**
   * Runs on the current home, and hands the role to another cluster. After that, neither accepts
   * writes until the new home has the final changes, so this first waits for it to nearly catch up.
   */
  async giveHome(prefix: string, to: string, isIncomplete: boolean): Promise<string | null> {
    const { clock, linkChanges, sharedSettings } = this.parts;
    const outdated = await linkChanges.catchUp();
    if (outdated !== null) return outdated;
    const changes = this.givenHome(prefix, to);
    if (typeof changes === 'string') return changes;
    if (changes.length === 0) return null;
    const { epoch, line } = homesIn(sharedSettings).get(prefix)!;
    const untilMs = clock.monotonicMs() + copiedWithinMs;
    const evicted = await this.waitForChanges(to, untilMs);
    if (typeof evicted === 'string') return evicted;
    const error = isIncomplete ? null : await this.makeEqual(prefix, to, evicted, untilMs);
    if (error !== null) return error;
    return linkChanges.change(() => {
      const next = this.givenHome(prefix, to);
      if (typeof next === 'string' || next.length === 0) return next;
      // The other cluster's acknowledgement only applies to the epoch and lineage that we saw
      // earlier.
      const now = homesIn(sharedSettings).get(prefix)!;
      const isSame = now.epoch === epoch && now.line === line;
      return isSame ? next : `ERR the home of '${prefix}' has changed meanwhile: send this again`;
    });
  }

  /**
   * Waits until another cluster has all changes so far. Returns the total number of linked keys
   * that it has evicted, or an error message.
   */
  private async waitForChanges(name: string, untilMs: number): Promise<number | string> {
    const { group, linkReaders, linkChanges } = this.parts;
    // The count comes with each acknowledgement. Log a new entry, so that the one we get is fresh.
    const error = await linkChanges.advance();
    if (error !== null) return error;
    const isCancelled = () => false;
    const report = await linkReaders.wait(name, group.appliedIndex, untilMs, isCancelled);
    if (typeof report === 'string') return report;
    if (report !== null) return report.evicted;
    return (
      `ERR the cluster '${name}' does not have all changes: send this again when LINK LIST there ` +
      'shows that its link follows'
    );
  }

  /**
   * Ensures that the new home has the same keys as this cluster, and returns null if it does.
   * Evictions aren't copied, so if either cluster has evicted linked keys, the new home makes a
   * full copy while clients keep writing here. A copy that outlasts this command continues, and
   * counts when the command is repeated.
   */
  private async makeEqual(
    prefix: string,
    to: string,
    evicted: number,
    untilMs: number,
  ): Promise<string | null> {
    const { group, sharedSettings, linkChanges } = this.parts;
    const prepared = movesIn(sharedSettings).get(prefix);
    if (prepared?.to === to) return this.checkEvictions(prefix, to, evicted - prepared.evicted);
    if (evicted === 0 && group.keyspace().stats.evictedLinked === 0) return null;
    const error = await linkChanges.change(() => {
      const changes = this.givenHome(prefix, to);
      if (typeof changes === 'string' || changes.length === 0) return changes;
      const { prefixes } = readersIn(sharedSettings).find(({ name }) => name === to)!;
      const { epoch } = homesIn(sharedSettings).get(prefix)!;
      return [
        [movePrefix + prefix, jsonText({ to, epoch, evicted })],
        // The reader's position is certainly before this index, so it must copy all keys again.
        [readerPrefix + to, jsonText({ ...prefixes, [prefix]: Number.MAX_SAFE_INTEGER })],
      ];
    });
    const now = error ?? (await this.waitForChanges(to, untilMs));
    return typeof now === 'string' ? now : this.checkEvictions(prefix, to, now - evicted);
  }

  /** Abandons a prepared move if the new home has evicted any keys since its full copy began. */
  private async checkEvictions(prefix: string, to: string, count: number): Promise<string | null> {
    if (count === 0) return null;
    const error = await this.parts.linkChanges.change(() => [[movePrefix + prefix, '']]);
    return (
      error ??
      `ERR the cluster '${to}' evicts linked keys, so it may lack some under '${prefix}': raise ` +
        'its limits and send this again, or add INCOMPLETE to move the home without these keys'
    );
  }

  /**
   * Returns the changes that hand a prefix's home to the cluster `to`, or an error message. There
   * are no changes if the home is already there.
   */
  private givenHome(prefix: string, to: string): readonly SettingChange[] | string {
    const { sharedSettings } = this.parts;
    const own = ownName(sharedSettings);
    const known = homesIn(sharedSettings).get(prefix);
    if (known === undefined) return noPrefix(prefix);
    const { home, epoch, isLast } = known;
    if (epoch === 0) return noHome(prefix);
    if (home === to && (to === own || isLast)) return [];
    if (home === to) {
      return (
        `ERR the cluster '${own}' has not become the home yet: send this again, or take over ` +
        'with FORCE'
      );
    }
    if (home !== own) {
      return `ERR the home has just moved to the cluster '${home}': send this again`;
    }
    const nested = moveRefusal(allPrefixStates(sharedSettings), prefix);
    if (nested !== null) return nested;
    const copies = readersIn(sharedSettings).some(
      ({ name, prefixes }) => name === to && prefix in prefixes,
    );
    if (!copies) {
      return `ERR the cluster '${to}' has no link for '${prefix}' from the home '${own}'`;
    }
    const links = [...linksIn(sharedSettings).values()];
    if (!links.some(({ prefixes, isPaused }) => !isPaused && prefixes.includes(prefix))) {
      return (
        `ERR the cluster '${own}' has no active link for '${prefix}', and would not follow the ` +
        'new home: first add or resume one there'
      );
    }
    const next = withHomeMoved(prefixStatesIn(sharedSettings)(prefix), to);
    return [...settingsOf(prefix, next), [movePrefix + prefix, '']];
  }

  /**
   * Makes this cluster the home immediately (`FORCE`), for when the current home is lost. With
   * `isIncomplete`, it does so even if only some of the keys have been copied.
   */
  async takeHome(prefix: string, to: string, isIncomplete: boolean): Promise<string | null> {
    const { sharedSettings, linkChanges } = this.parts;
    const outdated = await linkChanges.catchUp();
    if (outdated !== null) return outdated;
    if (to !== ownName(sharedSettings)) {
      return `ERR only the new home itself can be forced: send this to the cluster '${to}'`;
    }
    if (!isIncomplete && homesIn(sharedSettings).has(prefix) && !isWhole(sharedSettings, prefix)) {
      const share = await this.copiedShare(prefix);
      return (
        `ERR ${share} the keys under '${prefix}' were copied, and the others would be lost: add ` +
        'INCOMPLETE to allow that'
      );
    }
    return linkChanges.change(() => {
      const prefixState = prefixStatesIn(sharedSettings)(prefix);
      if (prefixState.home === null && prefixState.past.home === undefined) return noPrefix(prefix);
      const nested = forceRefusal(allPrefixStates(sharedSettings), prefix);
      if (nested !== null) return nested;
      const nowMs = Math.floor(this.parts.clock.wallMs());
      return settingsOf(prefix, withHomeForced(prefixState, nowMs, linkChanges.newLine()));
    });
  }

  private async copiedShare(prefix: string): Promise<string> {
    const { sharedSettings } = this.parts;
    const statuses = await this.statuses();
    const link = statuses.find(({ name }) => prefixesOf(sharedSettings, name).includes(prefix));
    const share = link?.share ?? 0;
    // A new leader doesn't know the fraction until the link has connected.
    return share > 0 && share < 1 ? `only ${Math.floor(share * 100)} % of` : 'not all of';
  }

  async report(): Promise<LinksReport> {
    const { sharedSettings } = this.parts;
    const statuses = new Map((await this.statuses()).map((status) => [status.name, status]));
    const all = [...homesIn(sharedSettings)];
    const homes = all.filter(([, { epoch }]) => epoch > 0);
    return {
      name: ownName(sharedSettings),
      links: [...linksIn(sharedSettings)].map(([name, { servers, prefixes }]) => ({
        ...(statuses.get(name) ?? unknownStatus(name)),
        servers,
        prefixes,
      })),
      homes: Object.fromEntries(homes.map(([prefix, { home }]) => [prefix, home])),
      lines: Object.fromEntries(homes.map(([prefix, { line }]) => [prefix, line ?? null])),
      pending: all.filter(([, { epoch }]) => epoch === 0).map(([prefix]) => prefix),
      readers: readersIn(sharedSettings).map(({ name }) => name),
    };
  }

  /** Asks the leader for the links' statuses. Returns none if it doesn't answer. */
  private async statuses(): Promise<readonly LinkStatus[]> {
    const statuses = await this.parts.peerRpc.callLeader('link-statuses', null);
    return Array.isArray(statuses) ? statuses : [];
  }

  /** Like digestOf(), for a percent-encoded prefix. */
  digest(prefix: string, signal: AbortSignal): Promise<PrefixDigest | null> {
    return digestOf(this.parts, decodePrefix(prefix), signal);
  }

  /**
   * Compares the keys under a prefix with another cluster's. Returns both digests as JSON, or an
   * error message.
   */
  async compare(name: string, prefix: string, signal: AbortSignal): Promise<string> {
    const { sharedSettings, linkClients } = this.parts;
    const link = linksIn(sharedSettings).get(name);
    if (link === undefined) return noLink(name);
    const [here, there] = await Promise.all([
      this.digest(prefix, signal),
      linkClients.ask(link, ['TGCACHE', 'LINK-READ', 'DIGEST', prefix], signal),
    ]);
    if (here === null) return comparisonEnded;
    if (there instanceof NoAnswer) {
      return `ERR the link cannot reach the cluster '${name}': ${there.message}`;
    }
    if (there instanceof Error) return errorFrom(name, there);
    const digest = digestIn(String(there));
    if (typeof digest === 'string')
      return `ERR the cluster '${name}' sent a wrong answer: ${digest}`;
    return JSON.stringify({ here, there: digest });
  }
}

export const comparisonEnded = 'ERR the comparison was ended';

/**
 * Adds the other cluster's name to its error, except to ERR errors, which already name the
 * clusters.
 */
function errorFrom(name: string, { message }: Error): string {
  return message.replace(/^(?!ERR )([A-Z]+) /, `$1 the cluster '${name}' answered: `);
}

const noLink = (name: string) => `ERR there is no link '${name}'`;

function unknownStatus(name: string): LinkStatus {
  return {
    name,
    state: 'waits',
    error: 'the leader did not answer',
    server: null,
    share: 0,
    behindEntries: null,
    behindMs: null,
    keys: 0,
    bytes: 0,
    copies: 0,
  };
}

function faultOf({ name, ownName: own, servers, prefixes }: NewLink): string | null {
  if (!isName(name)) return notAName(name);
  if (own !== null && !isName(own)) return notAName(own);
  const wrong = servers.split(',').find((server) => readHostPort(server) === null);
  if (wrong !== undefined) return `ERR '${wrong}' is no address: use HOST:PORT,...`;
  const pattern = prefixes.find((prefix) => prefix.endsWith('*'));
  if (pattern !== undefined) {
    return `ERR '${pattern}' is a pattern: name only the text that the keys begin with`;
  }
  if (prefixes.length > linkLimits.linkPrefixesMax) {
    return `ERR a link has at most ${linkLimits.linkPrefixesMax} prefixes`;
  }
  return prefixes.length === 0 ? 'ERR name at least one PREFIX' : overlapIn(prefixes);
}

/** Returns an error if one prefix starts with another, because a key must belong to only one. */
function overlapIn(prefixes: readonly string[]): string | null {
  for (const [nth, one] of prefixes.entries()) {
    const other = prefixes.find((each, at) => at !== nth && each.startsWith(one));
    if (other !== undefined) return `ERR the prefix '${other}' is a part of '${one}'`;
  }
  return null;
}

/** Encodes a prefix from a command's argument in the form that the settings use. */
export const prefixText = (argument: Uint8Array) => encodePrefix(argument);
