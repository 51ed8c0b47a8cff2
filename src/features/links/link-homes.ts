/**
 * The homes as one connection of a link knows them. It stores what the source says about them. If
 * anything else changes them, the connection is outdated, and none of its batches may be written.
 */

import type { Group, SharedSettings } from '../../group/group.js';
import { Level } from '../../levels.js';
import { type Home, versionSetting } from '../../statemachine/api/links.js';
import { reasonText } from './line-texts.js';
import {
  answered,
  basisOf,
  conflictOf,
  continues,
  copied,
  isPending,
  type Standing,
  told,
} from './lines.js';
import type { LinkChanges } from './link-changes.js';
import { type Opened, originsIn, type SentHome } from './link-messages.js';
import { withOrigins } from './nesting.js';
import { prefixesOf, standingsIn, stored } from './standings.js';

export interface LinkHomesParts {
  readonly group: Group;
  readonly sharedSettings: SharedSettings;
  readonly linkChanges: LinkChanges;
}

/** Ends a connection whose homes have changed. The link connects again, so this is no fault. */
export class Outdated extends Error {}

type SentHomes = Readonly<Record<string, SentHome>>;

export class LinkHomes {
  /** The prefixes that the link brought when it connected. */
  readonly asked: readonly string[];
  /** The homes that this cluster knew then, except those of pending links. */
  readonly known = new Map<string, Home>();
  /** The prefixes for which the position of the link counted then. */
  readonly continued = new Set<string>();
  private readonly bases = new Map<string, string>();
  /** The homes that wait for their keys. */
  private readonly offered = new Map<string, SentHome>();
  private checkedVersion: string | null = null;
  private isStoring = false;
  private isEnded = false;

  constructor(
    private readonly link: string,
    linked: readonly string[],
    private readonly parts: LinkHomesParts,
  ) {
    const standingOf = standingsIn(parts.sharedSettings);
    this.asked = prefixesOf(parts.sharedSettings, link);
    for (const prefix of linked) {
      const standing = standingOf(prefix);
      const { home } = standing;
      this.bases.set(prefix, basisOf(standing, link));
      if (home !== null && !isPending(home)) this.known.set(prefix, home);
      if (continues(standing, link)) this.continued.add(prefix);
    }
  }

  end(): void {
    this.isEnded = true;
  }

  /** Compares with the settings. While this link stores homes itself, it does that afterwards. */
  isOutdated(): boolean {
    if (!this.isStoring) this.compare();
    return this.isEnded;
  }

  private compare(): void {
    const { sharedSettings } = this.parts;
    const standingOf = standingsIn(sharedSettings);
    this.isEnded ||=
      prefixesOf(sharedSettings, this.link).join() !== this.asked.join() ||
      [...this.bases].some(([prefix, basis]) => basisOf(standingOf(prefix), this.link) !== basis);
  }

  /**
   * Returns the version of the settings under which a batch may be applied.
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

  /** Stores the answer to the request. The position must have lost the prefixes that begin here. */
  open(opened: Opened): Promise<void> {
    const { link } = this;
    const found = this.usable(opened.homes ?? opened.moved);
    return this.store([...this.bases.keys()], (standing, prefix) => {
      const theirs = found.get(prefix);
      const next = answered(standing, link, theirs, opened.served.includes(prefix));
      return theirs ? withOrigins(next, link, theirs.home, originsIn(opened, prefix)) : next;
    });
  }

  /** Takes the homes of a batch before its keys. Those of served prefixes wait for all keys. */
  async hear(homes: SentHomes, served: readonly string[]): Promise<void> {
    const found = this.usable(homes);
    for (const [prefix, home] of found) if (served.includes(prefix)) this.offered.set(prefix, home);
    await this.store([...found.keys()], (standing, prefix) =>
      served.includes(prefix) && !isPending(standing.home)
        ? standing
        : told(standing, this.link, found.get(prefix)!),
    );
  }

  get hasOffers(): boolean {
    return this.offered.size > 0;
  }

  /** Returns the homes that move here. They are logged together with the last keys. */
  grants(): SentHomes {
    if (!this.hasOffers) return {};
    const standingOf = standingsIn(this.parts.sharedSettings);
    return Object.fromEntries(
      [...this.offered].flatMap(([prefix, sent]) => {
        const { own, home } = copied(standingOf(prefix), sent);
        return home?.home === own ? [[prefix, { ...sent, ...home }]] : [];
      }),
    );
  }

  /** Stores the other homes, when their keys are here. Grants wait while any key is lacking. */
  async complete(): Promise<void> {
    const grants = this.grants();
    const others = [...this.offered.keys()].filter((prefix) => !Object.hasOwn(grants, prefix));
    await this.store(others, (standing, prefix) => copied(standing, this.offered.get(prefix)!));
    for (const prefix of others) this.offered.delete(prefix);
  }

  /** Returns the homes of linked prefixes. Throws if an older source has accepted a conflict. */
  private usable(homes: SentHomes): ReadonlyMap<string, SentHome> {
    const { group, sharedSettings } = this.parts;
    const found = new Map<string, SentHome>();
    if (Object.keys(homes).length === 0) return found;
    this.version();
    const standingOf = standingsIn(sharedSettings);
    for (const [prefix, sent] of Object.entries(homes)) {
      if (!this.bases.has(prefix) || isPending(sent)) continue;
      const { own, home } = standingOf(prefix);
      const reason = home && conflictOf(home, sent);
      if (reason !== null) throw new Error(reasonText(reason, prefix, this.link, own));
      found.set(prefix, group.level < Level.homeLineages ? { ...sent, line: undefined } : sent);
    }
    return found;
  }

  private async store(
    prefixes: readonly string[],
    rule: (standing: Standing, prefix: string) => Standing,
  ): Promise<void> {
    if (prefixes.length === 0) return;
    const { sharedSettings, linkChanges } = this.parts;
    let next: readonly (readonly [string, Standing])[] = [];
    this.isStoring = true;
    const error = await linkChanges.change(() => {
      this.compare();
      const standingOf = standingsIn(sharedSettings);
      next = this.isEnded ? [] : prefixes.map((each) => [each, rule(standingOf(each), each)]);
      return next.flatMap(([prefix, standing]) => stored(prefix, standing));
    });
    this.isStoring = false;
    if (error !== null) throw new Error(`this cluster has not stored the homes: ${error}`);
    for (const [prefix, standing] of next) this.bases.set(prefix, basisOf(standing, this.link));
    if (this.isOutdated()) throw new Outdated();
  }
}
