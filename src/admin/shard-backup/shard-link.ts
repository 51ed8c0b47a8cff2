/**
 * The connections to one shard during a backup of all shards. One goes to the leader, which delays
 * its clients' writes while the shards open their snapshots, and the other to the node that
 * produces the backup.
 */
import { formatHostPort, type HostPort, readHostPort } from '../../net/host-port.js';
import { ErrorReply } from '../../net/resp-client.js';
import { answerMs, type BackupSource, Interrupted, sourceOn } from '../backup/backup-source.js';
import { refusalIn } from '../client/leadership.js';
import type { Login } from '../client/login.js';
import { errorForPeople, isTransient } from '../client/refusals.js';
import { RespSession } from '../client/resp-session.js';
import { followersFirst, leaderOf, statusOfMembers } from '../client/status.js';
import { CommandError } from '../command-error.js';

/** A shard as the reply to TGCACHE SHARD-BACKUP SHARDS lists it. */
export interface ListedShard {
  readonly id: string;
  readonly name: string;
  readonly nodes: readonly { readonly address: string; readonly tlsAddress: string | null }[];
}

/**
 * The timeout for one step. PAUSE may have to wait for a slot handover, the moment in a migration
 * when the slots change their owner.
 */
const stepMs = 8000;

export class ShardLink {
  /** Streams the backup, after the FIX step has opened its snapshot. */
  readonly source: BackupSource;

  private constructor(
    readonly shard: ListedShard,
    private readonly leader: RespSession,
    private readonly producer: RespSession,
    address: HostPort,
  ) {
    this.source = sourceOn(producer, `shard ${shard.name} at ${formatHostPort(address)}`);
  }

  /** A follower produces the backup, unless there is none or `prefersLeader` is set. */
  static async open(shard: ListedShard, login: Login, prefersLeader: boolean): Promise<ShardLink> {
    const given = shard.nodes.map(
      ({ address, tlsAddress }) => readHostPort((login.tls ? tlsAddress : null) ?? address)!,
    );
    const nodes = await statusOfMembers(given, login);
    const leader = leaderOf(nodes);
    if (leader === null) {
      const why = refusalIn(nodes) ?? "couldn't reach its leader";
      throw new Interrupted(`shard ${shard.name}: ${why}`);
    }
    const follower = nodes.find((node) => followersFirst(node, leader) === 0);
    const from = readHostPort(((prefersLeader ? null : follower) ?? leader).address)!;
    const connect = (address: HostPort) =>
      RespSession.open(address, login, stepMs).catch((error: Error) => {
        throw failureAt(shard, error);
      });
    const toLeader = await connect(readHostPort(leader.address)!);
    try {
      return new ShardLink(shard, toLeader, await connect(from), from);
    } catch (error) {
      toLeader.close();
      throw error;
    }
  }

  /** PAUSE stops slot handovers, HOLD makes writes wait, and RELEASE lets them continue. */
  askLeader(step: 'PAUSE' | 'HOLD' | 'RELEASE'): Promise<string> {
    return this.ask(this.leader, step, stepMs);
  }

  /**
   * PREPARE asks whether a snapshot can start now, FIX opens it, and KEEP says that it is still
   * needed.
   */
  askProducer(step: 'PREPARE' | 'FIX' | 'KEEP'): Promise<string> {
    return this.ask(this.producer, step, step === 'KEEP' ? answerMs : stepMs);
  }

  /** Closes both connections, which cancels this shard's pause, hold and backup. */
  close(): void {
    this.leader.close();
    this.producer.close();
  }

  private ask(session: RespSession, step: string, timeoutMs: number): Promise<string> {
    return session.ask(['TGCACHE', 'SHARD-BACKUP', step], timeoutMs).then(String, (error) => {
      throw failureAt(this.shard, error);
    });
  }
}

/** Returns an Interrupted if another attempt may succeed. */
function failureAt({ name }: ListedShard, error: Error): CommandError {
  const text = `shard ${name}: ${errorForPeople(error.message)}`;
  const isFinal = error instanceof ErrorReply && !isTransient(error);
  return isFinal ? new CommandError(text) : new Interrupted(text);
}
