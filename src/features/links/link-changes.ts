/**
 * Changes the links' shared settings from any node, using optimistic concurrency. The node catches
 * up with the leader, computes the change, and logs it on the condition that the settings are still
 * the same. If they aren't, it computes the change again.
 */

import type { Group } from '../../group/group.js';
import type { LogWriter } from '../../group/log-writer.js';
import { refusalText } from '../../group/refusals.js';
import type { SharedSettings } from '../../group/shared-settings.js';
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

/**
 * An attempt only fails because a concurrent change succeeded. In the worst case, all the clusters
 * that copy from this one register at once, so allow one attempt for each of them.
 */
const attemptsMax = linkLimits.linkReadersMax;
const notCurrent = 'TRYAGAIN no leader confirmed in time that this node knows the present links';
const noArgs = new Args();

export class LinkChanges {
  constructor(private readonly parts: LinkChangesParts) {}

  /**
   * Waits until this node has applied every acknowledged write, and returns an error message if no
   * leader confirms that. Call it before acting on the settings. Otherwise, a node that is lagging
   * or has just started could accept a change that then has no effect.
   */
  async catchUp(): Promise<string | null> {
    return (await this.parts.group.catchUp()) ? null : notCurrent;
  }

  /** Returns a random name for a new lineage. */
  newLine(): string {
    return Buffer.from(this.parts.random.bytes(8)).toString('hex');
  }

  /** Logs a no-op entry. Returns an error message, or null on success. */
  async advance(): Promise<string | null> {
    const { group, sharedSettings, logWriter } = this.parts;
    const name = sharedSettings.clusterSetting(ownNameSetting) ?? '';
    // The expected and the new value are the same, so this changes nothing.
    const outcome = await logWriter.write(linkSetSpec, [ownNameSetting, name, name]);
    if ('refusal' in outcome) return refusalText(outcome.refusal, group, linkSetSpec, noArgs);
    return outcome.reply instanceof Error ? outcome.reply.message : null;
  }

  /**
   * Logs the changes that `compute` returns, calling it again after a conflict. It may return an
   * error message instead. The result is an error message, or null on success.
   */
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
      // A change also depends on settings that it only reads. Checking the version covers all of
      // them.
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
