/** CONFIG, which reads and changes the settings of this node and those that all nodes share. */

import { matchesGlob } from '../../group/glob-names.js';
import type { Group } from '../../group/group.js';
import type { GroupReport } from '../../group/group-report.js';
import { seenBy } from '../../group/nodes.js';
import { changeRefusal } from '../../group/refusals.js';
import type { SharedSettings } from '../../group/shared-settings.js';
import { keepPrefixes, sharedValue } from '../../group/shared-values.js';
import type { Args } from '../../resp/args.js';
import { mapOf, writeValue } from '../../resp/reply-fields.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { mistakeIn, withEscapedStars } from '../../settings/prefix-lists.js';
import {
  bytesOfSetting,
  type SettingsAccess,
  settingOfBytes,
} from '../../settings/settings-access.js';
import type { Acl } from '../acl/acl.js';
import { isUncertain } from '../acl/acl-changes.js';
import type { SecurityLog } from '../acl/security-log.js';
import type { Client } from '../clients/client.js';
import type { EditedSettings } from '../edited-settings.js';
import type { LiveSettings } from '../live-settings.js';
import { container, type LocalSpec, local, type Outcome } from '../local-spec.js';
import type { ServerStats } from '../metrics/stats.js';
import type { UsageMeter } from '../metrics/usage.js';
import { conversionOf, isShared, overlappedByKept, passwordSetting } from '../shared-change.js';
import { adoptKeyEvents, followKeyEvents, keyEventsSetting } from './key-events-setting.js';

export interface ConfigCommandParts {
  readonly configFile: string | null;
  readonly rewriteConfig: () => string | null;
  readonly listensAt: { readonly host: string; readonly port: number };
  readonly group: Group;
  readonly sharedSettings: SharedSettings;
  readonly report: GroupReport;
  readonly settings: SettingsAccess;
  readonly live: LiveSettings;
  readonly acl: Acl;
  readonly securityLog: SecurityLog;
  readonly editedSettings: Pick<EditedSettings, 'forgetRemoved'>;
  readonly stats: ServerStats;
  readonly usage: UsageMeter;
  readonly onNotice: (fields: object, text: string) => void;
}

const shared = {
  group: 'server',
  acl: ['admin', 'slow', 'dangerous'],
  flags: ['admin', 'noscript', 'loading', 'stale'],
  since: '2.0.0',
} as const;

/** Redis settings that always have these values here. */
const fixedFacts: ReadonlyMap<string, string> = new Map([
  ['daemonize', 'no'],
  ['replicaof', ''],
  ['slaveof', ''],
  ['supervised', 'no'],
]);

const immutable = "can't set immutable config";
const immutables: ReadonlyMap<string, string> = new Map([
  ['port', 'Unable to listen on this port: a node keeps the one that it was started with'],
]);

/**
 * Adds the listen address to `fixedFacts`. redis-benchmark and other programs read these settings.
 */
function factsOf({ listensAt }: ConfigCommandParts): ReadonlyMap<string, string> {
  return new Map([...fixedFacts, ['bind', listensAt.host], ['port', String(listensAt.port)]]);
}

export function configCommands(parts: ConfigCommandParts): LocalSpec[] {
  followKeyEvents(parts);
  return [
    container('config', { ...shared, summary: 'Reads and changes settings.' }, [
      local(
        'get',
        -3,
        {
          ...shared,
          summary: 'Returns the values of settings.',
          syntax: 'parameter [parameter ...]',
        },
        (client, args, reply) => get(parts, client, args, reply),
      ),
      local(
        'set',
        -4,
        {
          ...shared,
          summary: 'Changes settings at runtime.',
          syntax: 'parameter value [parameter value ...]',
        },
        (client, args, reply) => set(parts, client, args, reply),
      ),
      local(
        'resetstat',
        2,
        { ...shared, summary: "Sets this node's counters back to zero." },
        (_client, _args, reply) => {
          parts.stats.reset();
          parts.usage.reset();
          parts.report.resetHitCounts();
          reply.ok();
        },
      ),
      local(
        'rewrite',
        2,
        {
          ...shared,
          since: '2.8.0',
          summary: 'Writes the settings that were changed at runtime to the configuration file.',
        },
        (_client, _args, reply) => rewrite(parts, reply),
      ),
    ]),
  ];
}

/** Writes the settings of this node to the file. Shared settings are stored in the log. */
function rewrite({ configFile, rewriteConfig }: ConfigCommandParts, reply: ReplySink): void {
  if (configFile === null) return reply.error('ERR The server is running without a config file');
  const error = rewriteConfig();
  if (error !== null) return reply.error(`ERR Rewriting config file: ${error}`);
  reply.ok();
}

/** Returns the current value. A shared setting has the same value at all nodes. */
function inForce(parts: ConfigCommandParts, name: string): string | null {
  const { settings, sharedSettings } = parts;
  if (name === 'maxmemory') return String(parts.report.memory.maxmemory);
  const shares = settings.isClusterWide(name) ? sharedValue(sharedSettings, name) : null;
  if (shares !== null) return withEscapedStars(name, shares);
  return settings.redisValue(name) ?? factsOf(parts).get(name) ?? null;
}

function get(parts: ConfigCommandParts, client: Client, args: Args, reply: ReplySink): void {
  const names = new Set([...parts.settings.list(), ...factsOf(parts).keys()]);
  // The user of a provisional login may have been revoked, and could log in with this password.
  if (client.session.isProvisional) names.delete('requirepass');
  const found = new Map<string, string>();
  for (let index = 2; index < args.count; index++) {
    const pattern = args.text(index).toLowerCase();
    for (const name of names) {
      if (matchesGlob(pattern, name)) found.set(name, inForce(parts, name) ?? '');
    }
  }
  const values = [...found].map(([name, value]) => [name, bytesOfSetting(value)] as const);
  writeValue(reply, mapOf(values));
}

function set(parts: ConfigCommandParts, client: Client, args: Args, reply: ReplySink): Outcome {
  if (args.count % 2 !== 0) return reply.error('ERR syntax error');
  const changes: Change[] = [];
  const named = new Set<string>();
  for (let index = 2; index < args.count; index += 2) {
    const name = args.text(index).toLowerCase();
    const before = parts.settings.redisValue(name);
    const fact = factsOf(parts).get(name);
    if (before === null && fact === undefined) {
      return reply.error(`ERR Unknown option or number of arguments for CONFIG SET - '${name}'`);
    }
    if (named.has(name)) return reply.error(failed(name, 'duplicate parameter'));
    named.add(name);
    const value = settingOfBytes(args.text(index + 1));
    if (value === null) return reply.error(failed(name, 'argument must be UTF-8'));
    const mistake = mistakeIn(name, value);
    if (mistake !== null) return reply.error(failed(name, `argument ${mistake}`));
    // Setting the current value again is a no-op, even for immutable settings. File settings are
    // the exception, because the file's contents may have changed.
    const isSame = value === (before ?? fact) && !parts.settings.isFile(name);
    if (isSame && !isShared(parts.settings, name)) continue;
    if (before === null) return reply.error(failed(name, immutables.get(name) ?? immutable));
    changes.push({ name, before, value });
  }
  return change(parts, client, changes, args, reply);
}

interface Change {
  readonly name: string;
  readonly before: string;
  readonly value: string;
}

/** Applies all changes or none, as in Redis 7, for settings of this node and shared ones alike. */
function change(
  parts: ConfigCommandParts,
  client: Client,
  changes: readonly Change[],
  args: Args,
  reply: ReplySink,
): Outcome {
  const { settings } = parts;
  for (const [at, { name, value }] of changes.entries()) {
    const error = settings.set(name, value);
    if (error === null) continue;
    revert(parts, changes.slice(0, at));
    return reply.error(failed(name, error));
  }
  const conflict = settings.conflict();
  if (conflict !== null) {
    revert(parts, changes);
    return reply.error(failed(changes[0]!.name, conflict));
  }
  // This node's own password may still be in use, so keep it until the shared one is stored.
  const password = changes.find(({ name }) => name === passwordSetting);
  if (password !== undefined) settings.set(password.name, password.before);
  parts.live.refresh();
  if (!changes.some(({ name }) => isShared(parts.settings, name)))
    return succeed(parts, client, changes, reply);
  if (client.session.queued === null) return share(parts, client, changes, args);
  // A transaction can't wait for the log, so it changes `notify-keyspace-events` on this node only.
  // That isn't allowed if shards share their settings, where OK must mean that all of them have it.
  const isLocal = (name: string) => name === keyEventsSetting && !parts.acl.reachesOtherShards;
  const other = changes.find(({ name }) => !isLocal(name) && isShared(parts.settings, name));
  if (other === undefined) return succeed(parts, client, changes, reply);
  revert(parts, changes);
  reply.error(
    failed(other.name, 'a setting that all nodes share cannot be changed in a transaction'),
  );
}

async function share(
  parts: ConfigCommandParts,
  client: Client,
  changes: readonly Change[],
  args: Args,
): Promise<void> {
  const { acl, settings, group } = parts;
  const password = changes.find(({ name }) => name === passwordSetting);
  // settings.set() has checked and normalized the values, for example "1gb" to a number of bytes.
  const values = new Map(
    changes
      .filter(({ name }) => isShared(parts.settings, name))
      .map(({ name }) => [name, settings.redisValue(name) ?? '']),
  );
  const error = maxmemoryError(parts, values) ?? keepPrefixesError(parts, values);
  if (error !== null) {
    revert(parts, changes);
    return client.reply.error(error);
  }
  const before = (name: string) =>
    sharedValue(parts.sharedSettings, name) ?? changes.find((each) => each.name === name)!.before;
  const described = [...values].map(([name, value]) =>
    name === 'requirepass' ? name : `${name} from '${before(name)}' to '${value}'`,
  );
  const outcome = await acl.change(client, args, () => [
    ...[...values].flatMap(([name, normalized]) => {
      const value = name === password?.name ? password.value : normalized;
      return conversionOf(name).toLog(parts, value);
    }),
    ...parts.editedSettings.forgetRemoved([...values.keys()]),
  ]);
  if (outcome !== null && !isUncertain(outcome)) revert(parts, changes);
  else {
    const verb = outcome === null ? 'has changed' : 'may have changed';
    parts.onNotice(client.logFields, `CONFIG SET ${verb} ${described.join(', ')}`);
  }
  if (outcome === null && password !== undefined) {
    settings.set(password.name, password.value);
    parts.live.refresh();
  }
  // Take `notify-keyspace-events` from the log again, because our change may have failed, or
  // another client may have changed it since.
  if (values.has(keyEventsSetting)) adoptKeyEvents(parts);
  if (outcome === null) return succeed(parts, client, changes, client.reply);
  parts.securityLog.recordSettings(client, outcome, changes);
  client.reply.error(changeRefusal(outcome, seenBy(client, group), args));
}

function maxmemoryError(
  { report }: ConfigCommandParts,
  values: ReadonlyMap<string, string>,
): string | null {
  const value = values.get('maxmemory');
  const problem = value === undefined ? null : report.memory.problemWith(value);
  return problem === null ? null : failed('maxmemory', problem);
}

function keepPrefixesError(
  { group }: ConfigCommandParts,
  values: ReadonlyMap<string, string>,
): string | null {
  const prefix = overlappedByKept(group, values);
  if (prefix === null) return null;
  const remedy = 'choose other prefixes, or run relay retire first';
  return failed(keepPrefixes, `a relay may delete any key under '${prefix}': ${remedy}`);
}

function succeed(
  { settings, securityLog }: ConfigCommandParts,
  client: Client,
  changes: readonly Change[],
  reply: ReplySink,
): void {
  for (const { name, value } of changes) settings.remark(name, value);
  securityLog.recordSettings(client, null, changes);
  reply.ok();
}

function revert(parts: ConfigCommandParts, changes: readonly Change[]): void {
  for (const { name, before } of changes) parts.settings.set(name, before);
  // conflict() also reloads the files that settings refer to, such as TLS certificates. Do that for
  // the restored values now, or the next CONFIG SET would be blamed for any errors in those files.
  parts.settings.conflict();
  parts.live.refresh();
}

function failed(name: string, error: string): string {
  return `ERR CONFIG SET failed (possibly related to argument '${name}') - ${error}`;
}
