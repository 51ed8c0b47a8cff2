/** What a comparison says about values that no server of the tests has. */
import { expect, it } from 'vitest';
import { Comparison } from '../../../src/move/compare/comparison.js';
import { LossLedger } from '../../../src/move/losses/loss-ledger.js';
import type { Reply } from '../../../src/resp/reply.js';
import type { Word } from '../../../src/resp/words.js';
import { bitmaps, dumpOfKey } from '../../statemachine/payloads/redis-8.12-values.js';

/** A side with the key `a`. `read` answers the commands for its value. */
function side(type: string, read: (words: readonly string[]) => Reply) {
  const answer = (words: readonly Word[]) => {
    if (words[0] === 'TYPE') return Buffer.from(type);
    return words[0] === 'PEXPIRETIME' ? '-1' : read(words.map(String));
  };
  return {
    ask: async (_: number, commands: readonly (readonly Word[])[]) => commands.map(answer),
    missing: async () => [],
    names: async function* () {
      yield ['a'];
    },
  };
}

type Side = ReturnType<typeof side>;

async function differences(source: Side, cluster: Side, hasBless = false): Promise<string[]> {
  const lines: string[] = [];
  const scope = { databases: [0], databaseOf: () => 0, isWanted: () => true };
  const ledger = new LossLedger((line) => lines.push(line));
  const options = { source, cluster, scope, ledger, match: null, hasExpireTime: true };
  await new Comparison({ ...options, hasBless, pauseMs: 0 }).run();
  return lines;
}

it('never takes values for equal that it cannot read', async () => {
  const unknown = side('made-up', () => null);
  expect(await differences(unknown, unknown)).toEqual([
    "'a' cannot be compared: unknown type made-up",
  ]);
  const failing = side('list', () => new Error('ERR no'));
  expect(await differences(failing, failing)).toEqual(["'a' cannot be compared: ERR no"]);
});

it("compares blessings and members' TTLs", async () => {
  const set = (flags: readonly string[], time: string) =>
    side('set', ([name]) => (name === 'BLESS' ? flags : name === 'SMEMBERS' ? ['m'] : [time]));
  const [plain, blessed] = [set([], '-1'), set(['NO-EVICT'], '-1')];
  expect(await differences(blessed, blessed, true)).toEqual([]);
  expect(await differences(blessed, plain, true)).toEqual(["'a' is only blessed at the source"]);
  expect(await differences(plain, blessed, true)).toEqual(["'a' is only blessed in the cluster"]);
  expect(await differences(set([], '5'), plain)).toEqual([
    "'a' has members that expire at different times",
  ]);
});

it('compares a Roaring bitmap with its string', async () => {
  const bitmap = (key: string) => side('bitmap', () => dumpOfKey(key));
  const string = side('string', () => bitmaps.sparse!);
  expect(await differences(bitmap('sparse'), string)).toEqual([]);
  expect(await differences(bitmap('dense'), string)).toEqual(["'a' has a different value"]);
  expect(await differences(bitmap('huge'), string)).toEqual([expect.stringContaining('too long')]);
});

it('compares documents by their values, and long integers by all digits', async () => {
  const json = (text: string) =>
    side('ReJSON-RL', ([name]) => (name === 'DUMP' ? new Error('ERR no') : Buffer.from(text)));
  expect(await differences(json('[1.50,1e2,"\\u00e9\\"1"]'), json('[1.5,100.0,"é\\"1"]'))).toEqual(
    [],
  );
  for (const [one, other] of [
    ['9007199254740993', '9007199254740992'],
    ['"1.0"', '"1.00"'],
  ]) {
    expect(await differences(json(one!), json(other!))).toEqual(["'a' has a different value"]);
  }
});

it('compares Bloom filters by their bits, in parts of any length', async () => {
  const filter = (...parts: string[]) =>
    side('MBbloom--', ([, , cursor]) => {
      const part = parts[Number(cursor)];
      return part === undefined ? ['0', null] : [String(Number(cursor) + 1), Buffer.from(part)];
    });
  expect(await differences(filter('head', 'ab', 'c'), filter('head', 'abc'))).toEqual([]);
  expect(await differences(filter('head', 'abc'), filter('head', 'abd'))).toHaveLength(1);
});
