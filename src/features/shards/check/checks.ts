/**
 * `TGCACHE SHARD-CHECK`, which finds out what would stop working if this cluster were sharded. Each
 * call starts or renews a check on every member, and returns what they have seen so far. A node
 * only observes its commands while a check is running, and a check expires if the caller stops
 * renewing it.
 */
import { z } from 'zod';
import { seesEverything } from '../../../server/acl/visible-arguments.js';
import { type LocalSpec, local } from '../../../server/local-spec.js';
import type { CommandObserver } from '../../../server/pushes/monitors.js';
import type { Server } from '../../../server/server.js';
import { isName } from '../../../statemachine/api/links.js';
import { shardLimits } from '../limits.js';
import { replyLater } from '../replies.js';
import { ShardError } from '../shard-log.js';
import type { NodeFindings } from './findings.js';
import { findingsOfCluster, findingsOfNode } from './setup.js';
import { Traffic } from './traffic.js';

const requestShape = z.object({ id: z.string(), isLast: z.boolean() });

interface Check {
  /** This is reported as `NodeFindings.run`. */
  readonly run: string;
  readonly traffic: Traffic;
  /** The monotonic time at which the check expires. */
  untilMs: number;
}

export class Checks {
  private readonly running = new Map<string, Check>();

  readonly spec: LocalSpec = local(
    'shard-check',
    -3,
    {
      group: 'cluster',
      since: '7.2.4',
      acl: ['admin', 'slow', 'dangerous'],
      flags: ['admin', 'noscript', 'no_multi'],
      summary: 'Watches all nodes for usage that would stop working with shards.',
      syntax: 'id [END]',
    },
    (client, args, reply) => {
      const [id, isLast] = [args.text(2), args.count === 4 && args.is(3, 'END')];
      if (!isName(id) || (args.count > 3 && !isLast)) {
        return reply.error('ERR syntax error. Try TGCACHE HELP.');
      }
      if (!seesEverything(client.user)) {
        return reply.error(
          'NOPERM a check shows the names of any keys, so it needs the right %R~*',
        );
      }
      return replyLater(client, () => this.askAll(id, isLast));
    },
  );

  private readonly observer: CommandObserver = {
    accepted: (...seen) => {
      for (const { traffic } of this.running.values()) traffic.accepted(...seen);
    },
    inScript: (...seen) => {
      for (const { traffic } of this.running.values()) traffic.inScript(...seen);
    },
  };

  constructor(private readonly server: Server) {}

  /**
   * Collects every member's findings. A member that didn't answer appears as null. `isLast` ends
   * the check.
   */
  private async askAll(id: string, isLast: boolean): Promise<object> {
    const { group, clusterRpc } = this.server;
    if (group.state.shards.state !== null && !this.running.has(id)) {
      throw new ShardError('ERR this cluster is a shard already, and refuses what cannot work');
    }
    if (!this.hasSpaceFor(id)) {
      throw new ShardError(`ERR ${shardLimits.checksMax} checks are running: wait for one to end`);
    }
    const answers = await clusterRpc.callAll('shard-check', { id, isLast });
    const nodes = group.nodes().map((node) => [node.id, answers.get(node.id) ?? null]);
    return { nodes: Object.fromEntries(nodes), findings: findingsOfCluster(this.server) };
  }

  private hasSpaceFor(id: string): boolean {
    return this.running.has(id) || this.running.size < shardLimits.checksMax;
  }

  /**
   * Handles askAll()'s request on each member: starts or renews the check, and returns this node's
   * findings. Returns null if the request is invalid or too many checks are running.
   */
  answer(details: unknown): NodeFindings | null {
    const { clock, random, monitors, clusterMap } = this.server;
    const { data } = requestShape.safeParse(details);
    if (data === undefined || !this.hasSpaceFor(data.id)) return null;
    const check = this.running.get(data.id) ?? {
      run: random.bytes(8).toString('hex'),
      traffic: new Traffic(),
      untilMs: 0,
    };
    check.untilMs = clock.monotonicMs() + shardLimits.checkLeaseMs;
    this.running.set(data.id, check);
    monitors.observe(this.observer);
    if (data.isLast) this.end(data.id);
    const { commands, findings, programs, isCut } = check.traffic;
    return {
      run: check.run,
      commands,
      isCut,
      findings: [...findings.values(), ...findingsOfNode(this.server)],
      programs: [...programs],
      mapReaders: [...clusterMap.readers.programs],
    };
  }

  /** Call this periodically. */
  endAbandoned(): void {
    for (const [id, { untilMs }] of this.running) {
      if (untilMs < this.server.clock.monotonicMs()) this.end(id);
    }
  }

  private end(id: string): void {
    this.running.delete(id);
    if (this.running.size === 0) this.server.monitors.observe(null);
  }
}
