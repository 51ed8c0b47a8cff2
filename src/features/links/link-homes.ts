/**
 * Tracks the homes on behalf of one link connection, and stores what the source reports about them.
 * If anything else changes those homes, the connection is *outdated*, and none of its batches may
 * be logged any more.
 */

import type { Group } from '../../group/group.js';
import type { SharedSettings } from '../../group/shared-settings.js';
import { type Home, versionSetting } from '../../statemachine/api/links.js';
import { reasonText } from './line-texts.js';
import {
  afterAnswer,
  afterCopy,
  afterNews,
  basisOf,
  conflictOf,
  continues,
  isPending,
  type PrefixState,
  withHomeConfirmed,
} from './lines.js';
import type { LinkChanges } from './link-changes.js';
import { type Opened, originsIn, type SentHome } from './link-messages.js';
import { withOrigins } from './nesting.js';
import { prefixesOf, prefixStatesIn, settingsOf } from './prefix-states.js';

export interface LinkHomesParts {
  readonly group: Group;
  readonly sharedSettings: SharedSettings;
  readonly linkChanges: LinkChanges;
}

/** Ends a connection whose homes have changed. It isn't a failure: the link simply reconnects. */
export class Outdated extends Error {}

type SentHomes = Readonly<Record<string, SentHome>>;

export class LinkHomes {
  /** The prefixes whose keys the link requested when it connected. */
  readonly asked: readonly string[];
  /** The homes that this cluster knew at that time, except for pending ones. */
  readonly known = new Map<string, Home>();
  /** The prefixes for which the link's stored position was valid at that time. */
  readonly continued = new Set<string>();
  /** For each prefix, a summary of the state that this connection depends on (`basisOf`). */
  private readonly bases = new Map<string, string>();
  /**
   * The homes that the source has reported, but that can't be stored until all their keys have
   * arrived.
   */
  private readonly offered = new Map<string, SentHome>();
  /** The `link-version` at which the homes were last found unchanged. */
  private checkedVersion: string | null = null;
  private isStoring = false;
  private isEnded = false;

  constructor(
    private readonly link: string,
    /** All of the link's prefixes, including those whose keys it doesn't currently supply. */
    linked: readonly string[],
    private readonly parts: LinkHomesParts,
  ) {
    const prefixStateOf = prefixStatesIn(parts.sharedSettings);
    this.asked = prefixesOf(parts.sharedSettings, link);
    for (const prefix of linked) {
      const state = prefixStateOf(prefix);
      const { home } = state;
      this.bases.set(prefix, basisOf(state, link));
      if (home !== null && !isPending(home)) this.known.set(prefix, home);
      if (continues(state, link)) this.continued.add(prefix);
    }
  }

  end(): void {
    this.isEnded = true;
  }

  /**
   * Returns true if the homes have changed. While store() is changing them itself, the comparison
   * is skipped, and store() makes it when it has finished.
   */
  isOutdated(): boolean {
    if (!this.isStoring) this.compare();
    return this.isEnded;
  }

  private compare(): void {
    const { sharedSettings } = this.parts;
    const prefixStateOf = prefixStatesIn(sharedSettings);
    this.isEnded ||=
      prefixesOf(sharedSettings, this.link).join() !== this.asked.join() ||
      [...this.bases].some(
        ([prefix, basis]) => basisOf(prefixStateOf(prefix), this.link) !== basis,
      );
  }

  /**
   * Returns the `link-version` under which a batch may be applied.
   *
   * @throws Outdated
   */
  version(): string {
    const version = this.parts.sharedSettings.clusterSetting(versionSetting) ?? '';
    if (version !== this.checkedVersion) this.compare();
    if (this.isEnded) throw new Outdated();
    this.checkedVersion = version;
    return version;
  }

  /**
   * Stores the homes that the source reported when the connection was opened. If a prefix is about
   * to be copied in full, the caller must first remove it from the link's stored position.
   */
  open(opened: Opened): Promise<void> {
    const { link } = this;
    const found = this.usable(opened.homes);
    return this.store([...this.bases.keys()], (state, prefix) => {
      const theirs = found.get(prefix);
      const answered = afterAnswer(state, link, theirs, opened.served.includes(prefix));
      // With these refusals, the source names another home that may be the real one.
      const reason = opened.refused[prefix];
      const isDisputed = reason === 'tie' || reason === 'stranger';
      const next = isDisputed ? answered : withHomeConfirmed(answered, link);
      return theirs ? withOrigins(next, link, theirs.home, originsIn(opened, prefix)) : next;
    });
  }

  /**
   * Stores the homes that a batch reports. Call it before logging the batch's keys. The homes of
   * the `served` prefixes go into `offered`.
   */
  async hear(homes: SentHomes, served: readonly string[]): Promise<void> {
    const found = this.usable(homes);
    for (const [prefix, home] of found) if (served.includes(prefix)) this.offered.set(prefix, home);
    await this.store([...found.keys()], (state, prefix) =>
      served.includes(prefix) && !isPending(state.home)
        ? state
        : afterNews(state, this.link, found.get(prefix)!),
    );
  }

  get hasOffers(): boolean {
    return this.offered.size > 0;
  }

  /**
   * Returns the homes that are moving to this cluster. They are logged together with the last keys.
   */
  grants(): SentHomes {
    if (!this.hasOffers) return {};
    const prefixStateOf = prefixStatesIn(this.parts.sharedSettings);
    return Object.fromEntries(
      [...this.offered].flatMap(([prefix, sent]) => {
        const { own, home } = afterCopy(prefixStateOf(prefix), sent);
        return home?.home === own ? [[prefix, { ...sent, ...home }]] : [];
      }),
    );
  }

  /**
   * Stores the homes in `offered`, now that their keys have arrived. The homes that grants()
   * returns remain in `offered`.
   */
  async complete(): Promise<void> {
    const grants = this.grants();
    const others = [...this.offered.keys()].filter((prefix) => !Object.hasOwn(grants, prefix));
    await this.store(others, (state, prefix) => afterCopy(state, this.offered.get(prefix)!));
    for (const prefix of others) this.offered.delete(prefix);
  }

  /**
   * Filters the homes down to our linked prefixes. Throws if one conflicts with the home that we
   * know, for example by having another lineage. The source normally detects such a conflict
   * itself, and refuses the prefix.
   */
  private usable(homes: SentHomes): ReadonlyMap<string, SentHome> {
    const { sharedSettings } = this.parts;
    const found = new Map<string, SentHome>();
    if (Object.keys(homes).length === 0) return found;
    this.version();
    const prefixStateOf = prefixStatesIn(sharedSettings);
    for (const [prefix, sent] of Object.entries(homes)) {
      if (!this.bases.has(prefix) || isPending(sent)) continue;
      const { own, home } = prefixStateOf(prefix);
      const reason = home && conflictOf(home, sent);
      if (reason !== null) throw new Error(reasonText(reason, prefix, this.link, own));
      found.set(prefix, sent);
    }
    return found;
  }

  private async store(
    prefixes: readonly string[],
    rule: (state: PrefixState, prefix: string) => PrefixState,
  ): Promise<void> {
    if (prefixes.length === 0) return;
    const { sharedSettings, linkChanges } = this.parts;
    let next: readonly (readonly [string, PrefixState])[] = [];
    this.isStoring = true;
    const error = await linkChanges.change(() => {
      this.compare();
      const prefixStateOf = prefixStatesIn(sharedSettings);
      next = this.isEnded ? [] : prefixes.map((each) => [each, rule(prefixStateOf(each), each)]);
      return next.flatMap(([prefix, state]) => settingsOf(prefix, state));
    });
    this.isStoring = false;
    if (error !== null) throw new Error(`this cluster has not stored the homes: ${error}`);
    for (const [prefix, state] of next) this.bases.set(prefix, basisOf(state, this.link));
    if (this.isOutdated()) throw new Outdated();
  }
}
