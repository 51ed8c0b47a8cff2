/**
 * A restore and a recovery are interrupted at each operation on the disk. Afterwards the directory
 * has its old state, or the new one, or a start refuses it and the command can be repeated.
 */

import { describe, expect, it } from 'vitest';
import { type RestoredDirectory, restoreInto } from '../../../../src/admin/restore/restore.js';
import { readSurvivor, recoverIn } from '../../../../src/admin/restore/survivor.js';
import { firstConfiguration, firstWrite } from '../../../../src/node/members/formation.js';
import { noHost } from '../../../../src/statemachine/api/scripts.js';
import { StateMachineRestorer } from '../../../../src/statemachine/state-machine.js';
import type { BackupHead } from '../../../../src/storage/backup-format.js';
import type { Rebuild } from '../../../../src/storage/rebuild.js';
import { MemoryDisk } from '../../../harness/in-memory/memory-disk.js';
import { MemoryLogStore } from '../../../harness/in-memory/memory-log-store.js';
import { MemorySnapshotStore } from '../../../harness/in-memory/memory-snapshot-store.js';
import { CommandMachine } from '../../../statemachine/command-machine.js';

const members = ['n1', 'n2', 'n3'].map((id, at) => ({
  id,
  peerAddress: `127.0.0.1:${17001 + at}`,
  incarnation: `old ${id}`,
}));

/** The directory of node n1. Each change of a file outside of the stores is one operation. */
class Directory {
  disk = new MemoryDisk();
  mark: Rebuild | null = null;
  identity = {
    nodeId: 'n1',
    clusterId: 'old cluster' as string | null,
    incarnation: 'old n1',
    term: 2,
    votedFor: null,
  };

  /** Fills the directory with a log of three members, which sets `k` to this value. */
  async fill(value: string): Promise<void> {
    const log = new MemoryLogStore(this.disk);
    const { machine, entries } = valued(value);
    const configuration = firstConfiguration(members);
    await log.write(firstWrite(configuration));
    await log.write({
      ...firstWrite(configuration),
      entries: entries.map((data, nth) => ({
        term: 2,
        index: nth + 2,
        kind: 'command' as const,
        data,
        configuration: null,
      })),
      hardState: { term: 2, votedFor: null, commit: 1 },
    });
    expect(machine.appliedIndex).toBe(entries.length);
  }

  stores() {
    const logStore = () => new MemoryLogStore(this.disk);
    const snapshotStore = async () => new MemorySnapshotStore(this.disk);
    return {
      directory: this.opened,
      log: logStore(),
      snapshots: new MemorySnapshotStore(this.disk),
      logStore,
      snapshotStore,
    };
  }

  private change(run: () => void): Promise<void> {
    return Promise.resolve().then(() => {
      this.disk.beforeWrite();
      run();
    });
  }

  private get opened() {
    const directory = this;
    return {
      get identity() {
        return directory.identity;
      },
      beginCluster: (clusterId: string) =>
        this.change(() => {
          this.identity = { ...this.identity, clusterId, incarnation: `of ${clusterId}` };
        }),
    };
  }

  readonly marks = {
    begin: (rebuild: Rebuild) =>
      this.change(() => {
        this.mark = rebuild;
      }),
    end: () =>
      this.change(() => {
        this.mark = null;
      }),
  };

  get restored(): RestoredDirectory {
    return {
      ...this.marks,
      deleteContents: () =>
        this.change(() => {
          const { failAt } = this.disk;
          const writes = this.writesOf(this.disk);
          this.disk = new MemoryDisk();
          this.disk.failNext(failAt - writes);
          this.identity = { ...this.identity, clusterId: null, incarnation: 'new', term: 0 };
        }),
      open: async () => {
        const { logStore, snapshotStore } = this.stores();
        const { opened } = this;
        return {
          get identity() {
            return opened.identity;
          },
          beginCluster: opened.beginCluster,
          logStore,
          snapshotStore,
          close: async () => {},
        };
      },
    };
  }

  private writesOf(disk: MemoryDisk): number {
    return (disk as unknown as { readonly writes: number }).writes;
  }

  /** What a start finds: the value of `k`, or null if it refuses the directory. */
  async start(): Promise<string | null> {
    if (this.mark !== null) return null;
    const { log, snapshots } = this.stores();
    const { machine, members: known } = await readSurvivor(log, snapshots, noHost);
    const isOld = this.identity.clusterId === 'old cluster';
    expect(known.map(({ incarnation }) => incarnation)).toEqual(
      isOld ? members.map(({ incarnation }) => incarnation) : [this.identity.incarnation],
    );
    return new CommandMachine([], machine).run('GET', 'k').split('\r\n')[1]!;
  }
}

function valued(value: string): CommandMachine {
  const machine = new CommandMachine();
  machine.run('SET', 'k', value);
  machine.run('SET', 'other', 'x'.repeat(100));
  return machine;
}

function backup() {
  const { machine } = valued('new');
  const restorer = new StateMachineRestorer();
  const view = machine.openSnapshot();
  for (let chunk = view.next(); chunk !== null; chunk = view.next()) restorer.chunk(chunk);
  view.close();
  const head = { index: machine.appliedIndex, term: 7, clusterId: 'old cluster' } as BackupHead;
  return { head, machine: restorer.finish() };
}

/** With `powerLoss` also everything is lost that was not synced. */
async function interruptedEverywhere(
  powerLoss: boolean,
  run: (directory: Directory) => Promise<unknown>,
  values: { readonly before: string; readonly after: string },
): Promise<(string | null)[]> {
  const found: (string | null)[] = [];
  for (let operation = 1; ; operation++) {
    const directory = new Directory();
    await directory.fill(values.before);
    directory.disk.failNext(operation);
    const failure: unknown = await run(directory).then(
      () => null,
      (error: unknown) => error,
    );
    if (failure !== null) expect(failure).toMatchObject({ code: 'STORAGE_FAILED' });
    if (powerLoss) directory.disk.crash();
    else directory.disk.failAt = Number.POSITIVE_INFINITY;
    found.push(await directory.start());
    if (failure === null) return found;
    await run(directory);
    expect(await directory.start(), `repeated after operation ${operation}`).toBe(values.after);
  }
}

describe.each([false, true])('interrupted, with power loss: %s', (powerLoss) => {
  it('a restore leaves the old state, the new one, or a directory that is refused', async () => {
    const restore = (directory: Directory) =>
      restoreInto(directory.restored, backup(), '127.0.0.1:17001');
    const values = { before: 'old', after: 'new' };
    const found = await interruptedEverywhere(powerLoss, restore, values);
    expect([found[0], found.at(-1)]).toEqual(['old', 'new']);
    expect(found.slice(1, -1)).toEqual(found.slice(1, -1).fill(null));
    expect(found.length).toBeGreaterThan(6);
  });

  it('a recovery never loses the only copy', async () => {
    const recover = async (directory: Directory) => {
      const stores = directory.stores();
      const survivor = await readSurvivor(stores.log, stores.snapshots, noHost);
      await recoverIn(directory.marks, stores, survivor, '127.0.0.1:17001');
    };
    const values = { before: 'kept', after: 'kept' };
    const found = await interruptedEverywhere(powerLoss, recover, values);
    expect([found[0], found.at(-1)]).toEqual(['kept', 'kept']);
    expect(found.slice(1, -1)).toEqual(found.slice(1, -1).fill(null));
    expect(found.length).toBeGreaterThan(6);
  });
});
