/**
 * A follower with a lease trusts the key positions of the entries that it has not applied. So no
 * write may change a key of which it says that the entry leaves it alone.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { newestLevel } from '../../../src/levels.js';
import { UnappliedKeys } from '../../../src/node/operations/unapplied-keys.js';
import type { RaftCore } from '../../../src/raft/raft.js';
import { ReplyBuffer } from '../../../src/resp/reply-buffer.js';
import {
  TransactionBuilder,
  watchVersion,
} from '../../../src/statemachine/commands/transaction.js';
import { BatchWriter } from '../../../src/statemachine/entries/batch-format.js';
import { execSpec } from '../../../src/statemachine/machine/logged-commands.js';
import type { ReadSpec } from '../../../src/statemachine/specs/command-spec.js';
import { keyTexts } from '../../../src/statemachine/specs/key-arguments.js';
import type { StateMachine } from '../../../src/statemachine/state-machine.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { CommandMachine } from '../../statemachine/command-machine.js';
import { argsOf, specOf } from '../../statemachine/words.js';
import { Draw, writeSamples } from '../../statemachine/write-samples.js';

const rounds = byTier({ quick: 1, usual: 5, full: 20 });
const databases = [0, 1];
const reads = [['pexpiretime'], ['memory|usage', 'usage'], ['hlen']] as const;
const replies = new ReplyBuffer();

/** Returns the version of the key, and replies that time alone may change. */
function factsOf(machine: StateMachine, key: string, database: number): string {
  const context = machine.presentContext(database);
  const version = watchVersion(context, argsOf(key), 0);
  if (version === 0) return 'absent';
  for (const words of reads) {
    (specOf(words[0]) as ReadSpec).read(context, argsOf(...words, key), replies);
  }
  return `${version} ${replies.take()!.toString('latin1')}`;
}

/** Returns an entry with the write: alone, in a transaction, or with TGCACHE ONCE. */
function entryOf(draw: Draw, log: CommandMachine, session: string, words: string[]): Uint8Array {
  const [spec, args, database] = [specOf(words[0]!), argsOf(...words), draw.of([0, 0, 0, 1])];
  const writer = new BatchWriter();
  writer.begin();
  const form = draw.of(['alone', 'queued', 'once']);
  if (form === 'once') args.attempt = argsOf(session, String(log.entries.length));
  if (form === 'queued') {
    const transaction = new TransactionBuilder();
    transaction.queue(spec, args, database);
    writer.append(execSpec.opcode, transaction.build(), 0);
  } else writer.append(spec.opcode, args, database);
  return writer.finish(log.nowMs, log.entries.length);
}

it('no write changes a key that it is said to leave alone', () => {
  const draw = new Draw(1);
  const log = new CommandMachine([['level', String(newestLevel())]]);
  const { machine } = log;
  const session = log.openSession();
  const unapplied = new UnappliedKeys();
  const keys = new Set<string>();
  const names = Object.keys(writeSamples);
  let compared = 0;
  for (let left = rounds * names.length; left > 0; left--) {
    const name = names[left % names.length]!;
    // A flush in each round would leave most commands without keys to work on.
    if (name.startsWith('flush') && left > names.length) continue;
    log.nowMs += draw.below(40);
    const words = [name, ...writeSamples[name]!(draw, log.nowMs)];
    for (const key of keyTexts(specOf(name), argsOf(...words))) keys.add(key);
    const data = entryOf(draw, log, session, words);
    const index = machine.appliedIndex + 1;
    const core = {
      term: 1,
      lastLogIndex: index,
      entryAt: () => ({ kind: 'command', index, data }),
    };
    expect(unapplied.check(core as unknown as RaftCore, machine)).toBe(true);
    const alone = databases.flatMap((database) =>
      [...keys]
        .filter((key) => unapplied.isUnaffected(specOf('get'), argsOf('get', key), database, 0))
        .map((key) => [key, database] as const),
    );
    const facts = () => alone.map((at) => `${at} ${factsOf(machine, ...at)}`);
    const before = facts();
    expect(log.replay(data), name).not.toMatch(/^-.*(session|attempt)/i);
    const changed = facts().filter((each, nth) => each !== before[nth]);
    expect(changed, name).toEqual([]);
    compared += before.filter((each) => !each.endsWith('absent')).length;
  }
  expect(compared).toBeGreaterThan(10 * rounds * names.length);
});

it.each([10, 5_000_000])("doesn't keep an entry with %i bytes after scanning it", async (bytes) => {
  const log = new CommandMachine();
  log.run('SET', 'key', 'x'.repeat(bytes));
  const unapplied = new UnappliedKeys();
  const scanCopy = () => {
    const [data, index] = [new Uint8Array(log.entries.at(-1)!), log.machine.appliedIndex + 1];
    const entryAt = () => ({ kind: 'command', index, data });
    const core = { term: 1, lastLogIndex: index, entryAt } as unknown as RaftCore;
    expect(unapplied.check(core, log.machine)).toBe(true);
    return new WeakRef(data.buffer);
  };
  const entry = scanCopy();
  // A weak reference holds its target until the end of the current job.
  await new Promise((resolve) => setImmediate(resolve));
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
  expect(entry.deref()?.byteLength).toBeUndefined();
  expect(unapplied.isUnaffected(specOf('get'), argsOf('get', 'key'), 0, 0)).toBe(false);
});
