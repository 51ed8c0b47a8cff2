/** When a spare replaces a lost member, and what the leader records about it. */
import { beforeEach, describe, expect, it } from 'vitest';
import { parseSpareNodes, spareNodesText } from '../../../src/group/spare-nodes.js';
import { Spares } from '../../../src/node/members/spares.js';
import type { Configuration, Member } from '../../../src/raft/types.js';
import { ack, type Bench, configurationOf, leaderBench, memberOf } from '../../raft/support.js';
import { FakeClock } from '../fake-clock.js';

const replaceAfterMs = 20_000;

let clock: FakeClock;
let bench: Bench;
let text: string | null;
let answering: string[];
let caughtUp: string[];
let startedAsSpare: string[];
let zones: Record<string, string>;
let warnings: string[];
let replaceAfter: number;
let spares: Spares;

function keptLearner(id: string): Member {
  return { ...memberOf(id), staysLearner: true };
}

/** Those in `joining` become voters once they have caught up. */
function lead(
  voters: readonly string[],
  learners: readonly string[],
  joining: readonly string[] = [],
): void {
  const configuration = configurationOf(voters, [...learners, ...joining]);
  const members = configuration.members.map((member) =>
    learners.includes(member.id) ? keptLearner(member.id) : member,
  );
  bench = leaderBench({ ...configuration, members });
}

beforeEach(() => {
  clock = new FakeClock();
  text = null;
  answering = ['n1', 'n2', 'n4'];
  caughtUp = ['n4', 'n5'];
  startedAsSpare = ['n4'];
  zones = {};
  warnings = [];
  replaceAfter = replaceAfterMs;
  lead(['n1', 'n2', 'n3'], ['n4']);
  spares = new Spares({
    clock,
    clusterId: () => 'this',
    replaceAfterMs: () => replaceAfter,
    electionTimeoutMs: 1000,
    recorded: () => text,
    record: async (next) => {
      text = next === '' ? null : next;
    },
    reconciler: {
      isCaughtUp: (id) => caughtUp.includes(id),
      isStartedAsSpare: (id) => startedAsSpare.includes(id),
    },
    storing: () => new Set(answering),
    zoneOf: (id) => zones[id] ?? null,
    logger: { warn: ((_: unknown, message: string) => warnings.push(message)) as never },
  });
});

/** Checks ten times per second, while the answering members answer. */
async function pass(ms: number): Promise<Configuration | null> {
  for (let left = ms; left > 0; left -= 100) {
    clock.pass(100);
    bench.tick(2);
    for (const id of answering) if (id !== 'n1') ack(bench, id, bench.core.lastLogIndex);
    const change = spares.reconcile(bench.core);
    // Lets a record be written.
    await Promise.resolve();
    await Promise.resolve();
    if (change !== null) return change;
  }
  return null;
}

function recordOf(clusterId: string, names: readonly string[], lost: string): string {
  const replaced = [{ node: lost, by: 'n2', at: 1, awayMs: 2 }];
  return spareNodesText({ spares: names, replaced }, clusterId);
}

describe('spares', () => {
  it('replace a member that is away for the set time, with one change and a record', async () => {
    expect(await pass(replaceAfterMs - 1000)).toBeNull();
    expect(parseSpareNodes(text)).toMatchObject({ spares: ['n4'], replaced: [] });
    const change = await pass(3000);
    expect(change?.voters).toEqual(['n1', 'n2', 'n4']);
    expect(change?.members).toEqual(['n1', 'n2', 'n4'].map(memberOf));
    expect(parseSpareNodes(text).replaced).toMatchObject([{ node: 'n3', by: 'n4' }]);
    expect(warnings).toEqual(['n3 has been unreachable for 20 s: replacing it with the spare n4']);
  });

  it('do nothing for a member that returns in time, however often', async () => {
    for (let times = 0; times < 3; times++) {
      expect(await pass(replaceAfterMs - 5000)).toBeNull();
      answering.push('n3');
      expect(await pass(1000)).toBeNull();
      answering = answering.filter((id) => id !== 'n3');
    }
    expect(warnings).toEqual([]);
  });

  it('do not count the time in which this leader was paused', async () => {
    expect(await pass(1000)).toBeNull();
    clock.pass(10 * replaceAfterMs);
    expect(await pass(1000)).toBeNull();
  });

  it.each([
    ['the setting is 0', () => (replaceAfter = 0)],
    ['the spare has not caught up', () => (caughtUp = [])],
    ['the spare is unreachable', () => (answering = ['n1', 'n2'])],
    ['a majority is unreachable', () => (answering = ['n1', 'n4'])],
    ['it is a learner that an operator keeps', () => (startedAsSpare = [])],
  ])('replace nothing while %s', async (_, change) => {
    change();
    expect(await pass(2 * replaceAfterMs)).toBeNull();
  });

  it('keep the record of a plan while the spare lags for a moment', async () => {
    while (parseSpareNodes(text).replaced.length === 0) expect(await pass(100)).toBeNull();
    const planned = text;
    caughtUp = [];
    expect(await pass(1000)).toBeNull();
    expect(text).toBe(planned);
    answering.push('n3');
    await pass(1000);
    expect(parseSpareNodes(text).replaced).toEqual([]);
  });

  it('replace a member that lost its data and then died before it had a vote again', async () => {
    lead(['n1', 'n2'], ['n4'], ['n3']);
    expect(await pass(replaceAfterMs - 1000)).toBeNull();
    const change = await pass(3000);
    expect(change?.voters).toEqual(['n1', 'n2', 'n4']);
    expect(change?.members).toEqual(['n1', 'n2', 'n4'].map(memberOf));
    expect(parseSpareNodes(text).replaced).toMatchObject([{ node: 'n3', by: 'n4' }]);
  });

  it('do not replace a new node that died before it had a vote if all others vote', async () => {
    lead(['n1', 'n2', 'n3'], ['n4'], ['n5']);
    answering = ['n1', 'n2', 'n3', 'n4'];
    expect(await pass(2 * replaceAfterMs)).toBeNull();
    expect(parseSpareNodes(text).replaced).toEqual([]);
  });

  it('prefer the zone of the lost member', async () => {
    lead(['n1', 'n2', 'n3'], ['n4', 'n5']);
    startedAsSpare = ['n4', 'n5'];
    answering = ['n1', 'n2', 'n4', 'n5'];
    zones = { n3: 'west', n4: 'east', n5: 'west' };
    expect((await pass(2 * replaceAfterMs))?.voters).toEqual(['n1', 'n2', 'n5']);
  });

  it('are replaced members that returned, and no longer those that got a vote', async () => {
    text = recordOf('this', ['n4'], 'n3');
    startedAsSpare = [];
    lead(['n1', 'n2', 'n4'], []);
    await pass(1000);
    expect(parseSpareNodes(text)).toMatchObject({ spares: [], replaced: [{ node: 'n3' }] });
    lead(['n1', 'n2', 'n4'], ['n3']);
    await pass(1000);
    expect(parseSpareNodes(text)).toMatchObject({ spares: ['n3'], replaced: [] });
  });

  it('of another cluster, whose backup was restored, mean nothing', async () => {
    startedAsSpare = [];
    text = recordOf('another', ['n4'], 'n9');
    expect(spares.wasReplaced('n9')).toBe(false);
    await pass(1000);
    expect(text).toBeNull();
  });

  it('are marked and forgotten on request of an operator', async () => {
    startedAsSpare = [];
    const marked = spares.mark('n4');
    await pass(1000);
    clock.turn();
    expect(await marked).toBe(true);
    text = recordOf('this', [], 'n9');
    const forgotten = spares.forget('n9');
    await pass(1000);
    clock.turn();
    await forgotten;
    expect(spares.wasReplaced('n9')).toBe(false);
  });
});
