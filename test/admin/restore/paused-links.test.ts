/** A restored copy must not take part in the links of clusters that are in use. */

import { expect, it } from 'vitest';
import { restoreInto } from '../../../src/admin/restore/restore.js';
import { readSurvivor } from '../../../src/admin/restore/survivor.js';
import { definitionText, linksIn } from '../../../src/features/links/link-settings.js';
import { noHost } from '../../../src/statemachine/api/scripts.js';
import type { BackupHead } from '../../../src/storage/backup-format.js';
import { MemoryDisk } from '../../harness/in-memory/memory-disk.js';
import { MemoryLogStore } from '../../harness/in-memory/memory-log-store.js';
import { MemorySnapshotStore } from '../../harness/in-memory/memory-snapshot-store.js';
import { CommandMachine } from '../../statemachine/command-machine.js';

it('a restore pauses all links and keeps the rest of them', async () => {
  const link = {
    servers: 'host:1',
    user: 'link',
    password: 'p\u00e4ss',
    tls: true,
    prefixes: ['user:'],
    isPaused: false,
    bytesPerSecond: 5,
  };
  const { machine } = new CommandMachine([['link:eu', definitionText(link)]]);
  const disk = new MemoryDisk();
  const [log, snapshots] = [new MemoryLogStore(disk), new MemorySnapshotStore(disk)];
  const done = async () => {};
  const directory = {
    begin: done,
    deleteContents: done,
    end: done,
    open: async () => ({
      identity: { nodeId: 'n1', clusterId: null, incarnation: 'new', term: 0, votedFor: null },
      beginCluster: done,
      close: done,
      logStore: () => log,
      snapshotStore: async () => snapshots,
    }),
  };
  const head = { index: machine.appliedIndex, term: 1, clusterId: 'old' } as BackupHead;
  expect(await restoreInto(directory, { head, machine }, '127.0.0.1:17001')).toEqual(['eu']);
  const restored = await readSurvivor(log, snapshots, noHost);
  expect(linksIn(restored.machine)).toEqual(new Map([['eu', { ...link, isPaused: true }]]));
});
