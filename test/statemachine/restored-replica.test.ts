/**
 * A replica that is repeatedly restored from snapshots must stay equal to one that applied
 * everything, with ghosts, recency, touches, expiry and a clock that jumps by hours (requirements
 * 32, 43).
 */

import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { newestLevel } from '../../src/levels.js';
import { nullSink } from '../../src/resp/reply-sink.js';
import {
  BatchWriter,
  encodeLevel,
  encodePulse,
  encodeSettings,
  encodeTouchEntry,
} from '../../src/statemachine/entries/batch-format.js';
import { encodeTouches } from '../../src/statemachine/entries/touches.js';
import { openSessionSpec } from '../../src/statemachine/parts/once/open-session.js';
import { StateMachine, StateMachineRestorer } from '../../src/statemachine/state-machine.js';
import { byTier } from '../harness/tiers/by-tier.js';
import { generator } from '../raft/support.js';
import { argsOf, specOf } from './words.js';

const hourMs = 3_600_000;
type Random = (bound: number) => number;

function chunksOf(machine: StateMachine): Uint8Array[] {
  const view = machine.openSnapshot();
  const chunks: Uint8Array[] = [];
  for (let chunk = view.next(); chunk !== null; chunk = view.next()) {
    chunks.push(new Uint8Array(chunk));
  }
  view.close();
  return chunks;
}

function digest(machine: StateMachine): string {
  const hash = createHash('sha1');
  for (const chunk of chunksOf(machine)) hash.update(chunk);
  return hash.digest('hex');
}

function restored(machine: StateMachine): StateMachine {
  const restorer = new StateMachineRestorer();
  for (const chunk of chunksOf(machine)) restorer.chunk(chunk);
  return restorer.finish();
}

/** Some commands use TGCACHE ONCE, and a few of these repeat an earlier attempt. */
function append(writer: BatchWriter, words: readonly string[], random: Random): void {
  const args = argsOf(...words);
  const kind = random(8);
  if (kind === 0) writer.append(openSessionSpec.opcode, argsOf('tgcache', 'session', 'secret'));
  if (kind < 4) args.attempt = argsOf(`${random(50)}-secret`, String(1 + random(100)));
  writer.append(specOf(words[0]!).opcode, args);
}

function randomWords(random: Random): string[] {
  const key = `k${random(3000)}`;
  const kind = random(12);
  if (kind === 0) return ['del', key];
  if (kind === 9) return ['copy', `h${random(9)}`, `h${random(9)}`, 'REPLACE'];
  if (kind > 9) {
    const fields = Array.from({ length: 1 + random(50) }, () => `f${random(2000)}`);
    const hash = `h${random(9)}`;
    if (random(3) === 0) return ['hdel', hash, ...fields];
    return ['hset', hash, ...fields.flatMap((field) => [field, 'v'.repeat(random(400))])];
  }
  if (kind === 1) return ['append', key, 'x'.repeat(random(3000))];
  const ttlMs = 1 + random(random(2) === 0 ? 5000 : 11 * hourMs);
  const ttl = random(3) === 0 ? [] : ['PX', String(ttlMs)];
  return ['set', key, 'v'.repeat(random(400)), ...ttl];
}

class Replicas {
  readonly whole = new StateMachine();
  copy = new StateMachine();
  stampMs = 1_700_000_000_000;

  constructor(private readonly random: Random) {}

  apply(data: Uint8Array): void {
    for (const machine of [this.whole, this.copy]) {
      const commands = machine.beginEntry(machine.appliedIndex + 1, data);
      for (let at = 0; at < commands; at++) machine.applyNext(nullSink);
      machine.endEntry();
    }
  }

  step(): void {
    const { random } = this;
    const jump = random(100);
    if (jump < 2) this.stampMs += hourMs * (1 + random(30));
    else if (jump < 4) this.stampMs -= 2 * hourMs;
    else this.stampMs += random(50);
    const kind = random(20);
    if (kind < 14) this.commands();
    else if (kind < 17) this.apply(encodePulse(this.stampMs, random(2 ** 30)));
    else this.touches();
  }

  private commands(): void {
    const writer = new BatchWriter();
    writer.begin();
    for (let left = 1 + this.random(8); left > 0; left--) {
      append(writer, randomWords(this.random), this.random);
    }
    this.apply(new Uint8Array(writer.finish(this.stampMs, this.random(2 ** 30))));
  }

  private touches(): void {
    const { random } = this;
    const slots = new Set(Array.from({ length: 40 }, () => random(2500)));
    const validAt = (this.whole.keyspace.changes - random(50)) >>> 0;
    const keys = Array.from({ length: 100 }, () => randomWords(random)[1] ?? '');
    const missed = Int32Array.from(keys, (key) =>
      this.whole.keyspace.uses.hashOf(argsOf(key), 0, 0),
    );
    const batch = { validAt, records: Int32Array.from(slots).sort(), missed };
    this.apply(encodeTouchEntry(this.stampMs, random(2 ** 30), encodeTouches(batch)));
  }
}

describe('a replica restored from snapshots', () => {
  it.each(
    byTier({ quick: 2 }, [
      ['allkeys-tlru', '0', '700'],
      ['allkeys-tlru', '300000', '0'],
      ['volatile-tlru', '300000', '0'],
      ['allkeys-lru', '0', '700'],
      ['volatile-lru', '300000', '0'],
      ['volatile-ttl', '300000', '0'],
      ['tlru-due', '0', '700'],
      ['noeviction', '0', '0'],
    ]),
  )(
    'requirement 43: stays equal under %s, maxmemory %s, maxkeys %s',
    (policy, maxmemory, maxkeys) => {
      const random = generator(maxkeys.length + policy.length);
      const replicas = new Replicas(random);
      const limits = { maxmemory, maxkeys, 'maxmemory-policy': policy };
      const settings = Object.entries({ ...limits, 'default-ttl': '0', 'max-ttl': '0' });
      replicas.apply(encodeLevel(replicas.stampMs, 1, newestLevel()));
      replicas.apply(encodeSettings(replicas.stampMs, 1, settings));
      for (let step = 0; step < byTier({ usual: 200, full: 2000 }); step++) {
        replicas.step();
        if (step % 60 === 0) replicas.copy = restored(replicas.copy);
      }
      expect(replicas.whole.keyspace.stats.expired).toBeGreaterThan(0);
      expect(digest(replicas.copy)).toBe(digest(replicas.whole));
    },
  );
});
