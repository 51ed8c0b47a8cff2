/**
 * Changes the shared settings of links, from any node. A change is computed from settings that
 * contain everything that was acknowledged before, and logged only if they are still the same;
 * otherwise it is computed again.
 */

import type { Group, SharedSettings } from '../../group/group.js';
import type { LogWriter } from '../../group/log-writer.js';
import { refusalText } from '../../group/refusals.js';
import { firstLevel, Level } from '../../levels.js';
import type { Random } from '../../ports.js';
import { Args } from '../../resp/args.js';
import {
  isStorable,
  linkSetSpec,
  nextVersion,
  ownNameSetting,
  versionSetting,
} from '../../statemachine/api/links.js';
import { linkLimits } from './limits.js';

/** The name of a setting and its new value. An empty value removes it. */
export type SettingChange = readonly [name: string, value: string];

export interface LinkChangesParts {
  readonly group: Group;
  readonly sharedSettings: SharedSettings;
  readonly logWriter: LogWriter;
  readonly random: Random;
}

/** An attempt fails only because another change was made, such as that of each reader. */
const attemptsMax = linkLimits.linkReadersMax;
const notCurrent = 'TRYAGAIN no leader confirmed in time that this node knows the present links';
const noArgs = new Args();

export class LinkChanges {
  constructor(private readonly parts: LinkChangesParts) {}

  /**
   * Applies everything that was acknowledged before. Call it before settings decide what to do: a
   * node that lags, or has just started, would accept a change that then has no effect. Returns an
   * error text if no leader confirms it.
   */
  async catchUp(): Promise<string | null> {
    return (await this.parts.group.catchUp()) ? null : notCurrent;
  }

  /** Returns the name for a line that begins here, unless a member may not keep it. */
  newLine(): string | undefined {
    const { group, random } = this.parts;
    return group.level < Level.homeLineages
      ? undefined
      : Buffer.from(random.bytes(8)).toString('hex');
  }

  /** Logs an entry that changes nothing. Returns an error text, or null. */
  async advance(): Promise<string | null> {
    const { group, sharedSettings, logWriter } = this.parts;
    const name = sharedSettings.clusterSetting(ownNameSetting) ?? '';
    const outcome = await logWriter.write(linkSetSpec, [ownNameSetting, name, name]);
    if ('refusal' in outcome) return refusalText(outcome.refusal, group, linkSetSpec, noArgs);
    return outcome.reply instanceof Error ? outcome.reply.message : null;
  }

  /** `compute` may return an error text instead. Returns an error text, or null when it is done. */
  async change(compute: () => readonly SettingChange[] | string): Promise<string | null> {
    const { group, sharedSettings, logWriter } = this.parts;
    for (let attempt = 1; ; attempt++) {
      const outdated = await this.catchUp();
      if (outdated !== null) return outdated;
      const changes = compute();
      if (typeof changes === 'string') return changes;
      const wrong = changes.find(([name, value]) => !isStorable(name, value));
      if (wrong !== undefined) return `ERR the setting '${wrong[0]}' cannot be stored`;
      const known = (name: string) => sharedSettings.clusterSetting(name) ?? '';
      const words = changes
        .filter(([name, value]) => known(name) !== value)
        .flatMap(([name, value]) => [name, known(name), value])
        .map((text) => Buffer.from(text, 'latin1'));
      if (words.length === 0) return null;
      // A new cluster answers reads before it has logged its level, on which lines depend.
      if (group.level === firstLevel && attempt === 1) {
        const error = await this.advance();
        if (error !== null) return error;
        continue;
      }
      // A change also depends on settings that it only reads, and the version stands for these.
      const version = known(versionSetting);
      const counted = [versionSetting, version, nextVersion(version)];
      const outcome = await logWriter.write(linkSetSpec, [...counted, ...words]);
      if ('refusal' in outcome) {
        return refusalText(outcome.refusal, group, linkSetSpec, noArgs);
      }
      const { reply } = outcome;
      if (!(reply instanceof Error)) return null;
      if (!reply.message.startsWith('CHANGED ') || attempt === attemptsMax) return reply.message;
    }
  }
}
