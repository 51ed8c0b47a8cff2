/**
 * Stops a shard that has lost its data from coming back as an ordinary cluster that claims every
 * slot. The `shard-name` setting tells a node that it belongs to a shard even if its disk is empty.
 * A cluster that has this setting but no shard state is *unassigned*: it can't know its slots, so
 * it serves none, and doesn't give clients a slot map.
 */

import { notice } from '../../group/findings.js';
import type { Finding } from '../../group/node-reports.js';
import { changeRefusal, refusalText } from '../../group/refusals.js';
import { blockedUsersSetting } from '../../group/shared-settings.js';
import { Args } from '../../resp/args.js';
import type { Client } from '../../server/clients/client.js';
import type { ClientCommand } from '../../server/clients/session.js';
import type { Diversion, ShardRouter } from '../../server/extension.js';
import type { Server } from '../../server/server.js';
import { disableError, NO_SLOT, ownShard, shardEndSpec } from '../../statemachine/api/shards.js';
import { refuse, slotOfCommand, wait } from './router.js';
import { ShardError, type ShardLog } from './shard-log.js';
import { unsupported } from './unsupported.js';

/**
 * The shared setting that `shard disable` writes to override `shard-name`. Its value is the cluster
 * ID, so the override doesn't apply to a restored backup, which can't know whether shards were
 * enabled again later.
 */
const disabledIn = 'shards-disabled-in';

/** These commands always count as using keys, because a script can use keys it didn't declare. */
const runsScript = /^(eval|evalsha|fcall)(_ro)?$/;

type NameParts = Pick<Server, 'live' | 'sharedSettings' | 'report' | 'group' | 'dispatcher'>;

export class ShardName implements ShardRouter {
  constructor(
    private readonly parts: NameParts,
    private readonly log: ShardLog,
  ) {}

  get isUnassigned(): boolean {
    const { live, sharedSettings, report } = this.parts;
    if (live.shardName === '' || this.log.state !== null) return false;
    const disabled = sharedSettings.clusterSetting(disabledIn);
    return !disabled || disabled !== report.clusterId;
  }

  /** Explains why an unassigned cluster serves nothing, and what the operator should do. */
  get advice(): string {
    return (
      `shard-name is ${this.parts.live.shardName}, but this cluster does not know its slots; ` +
      "if it has lost its data, run 'tgcache-node shard repair' at another shard, and if it " +
      "is new, 'shard add' or 'shard enable'"
    );
  }

  notices(nodeId: string): Finding[] {
    const { state } = this.log;
    if (state === null || this.parts.live.shardName !== '') return [];
    const cause = "shard-name isn't set, so this shard would claim all slots if it lost its disks.";
    const remedy =
      `Run CONFIG SET shard-name ${ownShard(state).name}, and add the setting to the ` +
      'configuration file.';
    return [notice('unnamed-shard', nodeId, cause, remedy)];
  }

  unassignedError(): ShardError {
    return new ShardError(`ERR this cluster is no shard yet: ${this.advice}`);
  }

  /** The error for clients that ask an unassigned cluster for its slot map or use its keys. */
  get mapRefusal(): string {
    const isCurrent = this.parts.sharedSettings.settingsKnown === 'current';
    const why = isCurrent ? this.advice : 'this node has not caught up with a leader yet';
    return `CLUSTERDOWN Hash slot not served: ${why}`;
  }

  /** Throws if this node is configured for another shard. */
  check(name: string): void {
    const { shardName } = this.parts.live;
    if (shardName === '' || shardName === name) return;
    throw new ShardError(
      `ERR this node has shard-name ${shardName}, so its cluster cannot be the shard ${name}`,
    );
  }

  /**
   * Turns this shard into an ordinary cluster. `shard-name` is overridden first, because the
   * cluster would otherwise be unassigned for a moment and refuse commands.
   */
  async disable(): Promise<string> {
    const { log } = this;
    const { sharedSettings, report, group } = this.parts;
    await log.catchUp();
    const error = this.isUnassigned ? null : disableError(log.known());
    if (error !== null) throw new ShardError(error);
    if (sharedSettings.clusterSetting(blockedUsersSetting) !== null) {
      throw new ShardError(
        "ERR users are blocked, which only shards can do: run 'tgcache-node shard unblock' first",
      );
    }
    const outcome = await sharedSettings.changeSettings([[disabledIn, report.clusterId!]]);
    if (outcome !== null) throw new ShardError(changeRefusal(outcome, group, new Args()));
    return log.state === null ? 'OK' : log.write(shardEndSpec);
  }

  route(client: Client, spec: ClientCommand, args: Args): Diversion | null {
    const usesKeys = (command: { spec: ClientCommand; args: Args }) =>
      slotOfCommand(command.spec, command.args) !== NO_SLOT || runsScript.test(command.spec.name);
    const commands = spec.name === 'exec' ? client.session.commandsOfExec(args) : [{ spec, args }];
    if (!commands.some(usesKeys)) return refuse(unsupported(spec, args));
    const { sharedSettings, dispatcher, group } = this.parts;
    if (sharedSettings.settingsKnown === 'current') return refuse(this.mapRefusal);
    // This node hasn't caught up, so the shard state may still arrive from its disk or the leader.
    const refusal = sharedSettings.settingsKnown === 'loading' ? 'loading' : 'no-leader';
    if (dispatcher.mayWait(client, refusal)) return wait;
    return refuse(refusalText(refusal, group, spec, args));
  }

  /** This router knows no other shards, so it has no address to substitute. */
  movedWithTls(error: string): string {
    return error;
  }
}
