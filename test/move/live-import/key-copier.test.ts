/** Which keys a cluster has after the changes of a source were copied, without either of them. */

import { expect, it } from 'vitest';
import { KeyCopier } from '../../../src/move/live-import/key-copier.js';
import { LargeValues } from '../../../src/move/live-import/large-values.js';
import { LossLedger } from '../../../src/move/losses/loss-ledger.js';
import { Changes } from '../../../src/move/source/changes.js';
import { CommandKeys } from '../../../src/move/source/command-keys.js';
import { commandOf } from '../../../src/resp/words.js';

const scope = {
  databases: [0, 1],
  databaseOf: (database: number) => database,
  isWanted: () => true,
};

function changed(): Changes {
  return new Changes({ id: '', offset: 0, database: 0 }, new CommandKeys([]), scope, () => {});
}

/** Copies to a cluster, whose first database has these keys. `onNames` runs before SCAN. */
function copierFor(source: Set<string>, cluster: Set<string>, onNames = () => {}): KeyCopier {
  let selected = '0';
  return new KeyCopier({
    source: {
      isEmpty: async () => source.size === 0,
      missing: async (_, names) => names.filter((name) => !source.has(name)),
      names: async function* (database) {
        onNames();
        if (database === 0) yield [...source];
      },
      states: async (_, names) =>
        names.map((name) =>
          source.has(name) ? { payload: Buffer.from('1'), due: '0', offsets: [0, 0] } : null,
        ),
    },
    writer: {
      shards: [
        {
          ask: async () => [
            '0',
            selected === '0' ? [...cluster].map((name) => Buffer.from(name)) : [],
          ],
        },
      ],
      select: async (database) => {
        selected = database;
        return 'OK';
      },
      write: async ([command, key]) => {
        if (command === 'DEL') cluster.delete(String(key));
        else cluster.add(String(key));
        return 'OK';
      },
    },
    scope,
    match: null,
    isOnlySource: true,
    onWarning: () => {},
    ledger: new LossLedger(),
    large: new LargeValues({ ask: async () => [] }, { write: async () => null }),
    copyFunctions: async () => {},
  });
}

it('deletes a key that expires while all are compared, and is never reported', async () => {
  // While FAILOVER or CLIENT PAUSE holds writes, a source hides expired keys but deletes none.
  const source = new Set(['stays', 'expires']);
  const cluster = new Set(['stays', 'expires', 'deleted']);
  const changes = changed();
  changes.take(commandOf('SWAPDB', '0', '1'), 10);
  const copier = copierFor(source, cluster, () => source.delete('expires'));
  await copier.copyChanges(changes, () => {});
  expect([...cluster]).toEqual(['stays']);
});

it('believes that all keys are gone only if the source has reported all changes', async () => {
  const cluster = new Set(['a']);
  const copier = copierFor(new Set(), cluster);
  const missed = changed();
  missed.suspectAll();
  await expect(copier.copyChanges(missed, () => {})).rejects.toThrow(/source has no keys/);
  expect([...cluster]).toEqual(['a']);
  const reported = changed();
  reported.take(commandOf('SWAPDB', '0', '1'), 10);
  reported.take(commandOf('FLUSHDB'), 20);
  reported.take(commandOf('SWAPDB', '0', '1'), 30);
  await copier.copyChanges(reported, () => {});
  expect([...cluster]).toEqual([]);
});
