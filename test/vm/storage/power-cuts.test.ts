/** Cuts the power under a real file system, and checks that every acknowledged write survives. */
import { rmSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { reportFailures } from '../../harness/vm/failures.js';
import { eventually, Guest } from '../../harness/vm/guest.js';
import { Ledger, noDamage, untilServing, withServer } from '../../harness/vm/ledger.js';
import type { RecordedDisk } from '../../harness/vm/recorded-disk.js';
import { replayCuts, singleNode } from '../../harness/vm/replay.js';
import { clusterUnits, editSecrets, Unit } from '../../harness/vm/units.js';
import type { Epoch } from '../../harness/vm/write-log.js';
import { findCompactions, findJournalReuse } from './phases.js';

/** These average about 90 KiB, so 200 writes fill the journal's 16 MiB. */
const sizes = [20, 300, 5000, 40_000, 400_000];
const installed = '/srv/package/installed';
const bundle = `${installed}/lib/node_modules/tgcache/dist/bundle`;
const MiB = 2 ** 20;

let guest: Guest;
beforeAll(async () => {
  guest = await Guest.start(4);
  await guest.run(`useradd --system tgcache
    install -D -m 600 examples/systemd/secrets /etc/tgcache/secrets
    ${editSecrets}
    ln -s ${installed}/bin/tgcache-node /usr/local/bin`);
});
afterAll(() => guest?.close());
reportFailures(() => guest, "journalctl --output short --lines 60 --unit 'tgcache*'");

const formats = { ext4: 'mkfs.ext4 -qF -b 4096 -N 8192 -J size=16', xfs: 'mkfs.xfs -qf' };

async function install(unit: Unit, disk: RecordedDisk, type: keyof typeof formats, settings = {}) {
  await unit.installService(guest);
  await unit.configure(guest, settings);
  await guest.run(`${formats[type]} ${disk.device}
    sed -i '\\|${unit.dataDir} |d' /etc/fstab
    echo '${disk.device} ${unit.dataDir} ${type} defaults 0 0' >> /etc/fstab
    systemctl daemon-reload`);
}

/** Returns this many of the epochs, chosen at random. */
function sample(epochs: readonly Epoch[], count: number): Epoch[] {
  const shuffled = epochs.map((epoch) => ({ epoch, rank: Math.random() }));
  return shuffled
    .sort((a, b) => a.rank - b.rank)
    .slice(0, count)
    .map(({ epoch }) => epoch);
}

/** A majority would hide one node's loss, so the replays use a cluster of one. */
const single = new Unit(4);
/** The test has to know when a snapshot is being written. */
const onlyManualSnapshots = { 'snapshot-threshold-bytes': '1gb' };

/** Runs the single node on an empty disk, and returns what it wrote during `work`. */
async function record(disk: RecordedDisk, work: (ledger: Ledger) => Promise<void>) {
  await install(single, disk, 'ext4', { ...singleNode, ...onlyManualSnapshots });
  const ledger = new Ledger(Array(4).fill(single.server), {
    sizes,
    pauseMs: 1000,
    now: () => disk.position,
  });
  const start = disk.position;
  await guest.run(`systemctl start ${single.name}`);
  try {
    await untilServing(single.server);
    await ledger.during(() => work(ledger));
  } finally {
    await guest.run(`systemctl stop ${single.name}; umount ${single.dataDir}`);
  }
  const epochs = await eventually('a complete log', () => disk.readEpochs());
  const between = (from: number, to: number) => epochs.filter(({ end }) => from < end && end < to);
  return { ledger, epochs, between, start, all: between(start, disk.position) };
}

it('keeps every acknowledged write through at least 200 replayed cuts', async () => {
  const disk = guest.disks[3]!;
  const saves: [number, number][] = [];
  let [firstWrite, crash, recovered] = [0, 0, 0];
  const { ledger, epochs, between, start, all } = await record(disk, async (ledger) => {
    firstWrite = disk.position;
    for (let round = 0; round < 4; round++) {
      await ledger.advance(120);
      const from = disk.position;
      await withServer(single.server, (redis) => redis.save());
      saves.push([from, disk.position]);
      if (round !== 2) continue;
      await ledger.advance(30);
      crash = disk.position;
      await guest.run(`systemctl kill --signal KILL ${single.name}`);
      await untilServing(single.server);
      recovered = disk.position;
    }
    await ledger.advance(50);
  });

  const phases = {
    'the first start': between(start, firstWrite),
    'a snapshot': saves.flatMap(([from, to]) => between(from, to)),
    'a new LevelDB table': findCompactions(all, 'new table'),
    'a merge of LevelDB tables': findCompactions(all, 'merge'),
    'journal reuse': findJournalReuse(all, disk.image),
    'recovery from a crash': between(crash, recovered),
  };
  const cuts = new Set(Object.values(phases).flatMap((phase) => sample(phase, 35)));
  const others = all.filter((epoch) => !cuts.has(epoch));
  for (const epoch of sample(others, 240 - cuts.size)) cuts.add(epoch);
  console.log(`${cuts.size} cuts among ${all.length} flushes, with ${ledger.count} writes`);
  for (const [name, phase] of Object.entries(phases)) {
    const count = phase.filter((epoch) => cuts.has(epoch)).length;
    console.log(`${count} cuts during ${name}`);
    expect(count, name).toBeGreaterThanOrEqual(10);
  }

  const { failures, lossyCuts, dir } = await replayCuts(disk, epochs, cuts, ledger);
  console.log(`${lossyCuts} cuts dropped sectors`);
  expect(failures, `the first failed disk is in ${dir}`).toEqual([]);
  expect(cuts.size).toBeGreaterThanOrEqual(200);
  expect(lossyCuts).toBeGreaterThan(cuts.size / 2);
});

it('keeps acknowledged writes while the journal grows, holds the log and shrinks', async () => {
  // An emulated guest can't write fast, so any write of over 2 MiB counts as heavy load here.
  const heavyLoad = {
    holdStepBytes: 8 * MiB,
    loadPeriodMs: 100,
    heavyWriteBytesMin: 2 * MiB,
    heavyPeriodBytes: 1,
    heavyPeriodsMin: 1,
    quietPeriodsMin: 30,
  };
  const file = await guest.run(`grep -l 'holdStepBytes:64' ${bundle}/*.js`);
  const edits = Object.entries(heavyLoad).map(([name, to]) => `s/${name}:[^,]*,/${name}:${to},/`);
  await guest.run(`sed '${edits.join(';')}' ${file} > /srv/heavy.js`);
  await single.extend(guest, `BindReadOnlyPaths=/srv/heavy.js:${file}`);
  const disk = guest.disks[1]!;
  const journalBytes = async () =>
    Number(await guest.run(`stat -c %s ${single.dataDir}/journal-1`));
  const writeHeavily = () =>
    withServer(single.server, async (redis) => {
      for (let left = 13; left > 0; left--) await redis.set('large', Buffer.alloc(2.5 * MiB, left));
    });
  const marks: number[] = [];
  const { ledger, epochs, between } = await record(disk, async () => {
    marks.push(disk.position);
    await writeHeavily();
    expect(await journalBytes()).toBeGreaterThan(24 * MiB);
    marks.push(disk.position);
    await withServer(single.server, (redis) => redis.save());
    await writeHeavily();
    expect(await journalBytes()).toBeGreaterThan(32 * MiB);
    marks.push(disk.position);
    await eventually('a short journal', async () => (await journalBytes()) === 16 * MiB || null);
    marks.push(disk.position);
  });
  const [growing, holding, draining] = [0, 1, 2].map((at) => between(marks[at]!, marks[at + 1]!));
  // The last flushes of the drain are those that shorten the file.
  const phases = [growing!, holding!, draining!.slice(0, -10), draining!.slice(-10)];
  const cuts = new Set(phases.flatMap((phase) => sample(phase, 15)));
  for (const phase of phases) expect(phase.length).toBeGreaterThanOrEqual(10);
  const { failures, dir } = await replayCuts(disk, epochs, cuts, ledger);
  console.log(`${cuts.size} cuts, with ${ledger.count} writes`);
  expect(failures, `the first failed disk is in ${dir}`).toEqual([]);
});

it("reports lost writes if the journal's sync is removed", async () => {
  const file = await guest.run(`grep -l O_DSYNC ${bundle}/*.js`);
  await guest.run(`sed 's/constants.O_DSYNC/0/' ${file} > /srv/unsynced.js
    ! cmp -s ${file} /srv/unsynced.js`);
  await single.extend(guest, `BindReadOnlyPaths=/srv/unsynced.js:${file}`);
  const disk = guest.disks[0]!;
  let firstWrite = 0;
  const { ledger, epochs, between } = await record(disk, async (ledger) => {
    await ledger.advance(1);
    firstWrite = disk.position;
    await ledger.advance(150);
  });
  const cuts = new Set(sample(between(firstWrite, disk.position), 30));
  const { failures, dir } = await replayCuts(disk, epochs, cuts, ledger);
  rmSync(dir, { recursive: true, force: true });
  console.log(`${failures.length} of ${cuts.size} cuts failed without the sync:`, failures);
  expect(failures).toContainEqual(expect.stringMatching(/"lost":[1-9]/));
});

it('brings a cluster back after cuts to the whole guest, on ext4 and XFS', async () => {
  const [n1, n2, n3] = clusterUnits;
  await guest.run(`sed -i '\\|${single.dataDir} |d' /etc/fstab`);
  await install(n1, guest.disks[0]!, 'ext4');
  await install(n2, guest.disks[1]!, 'xfs');
  await install(n3, guest.disks[2]!, 'ext4', { storage: 'files' });
  await guest.run(`systemctl enable --now ${clusterUnits.map(({ name }) => name).join(' ')}; sync`);
  const servers = clusterUnits.map(({ server }) => server);
  const ledger = new Ledger(servers, { sizes });
  for (const isSaving of [false, true]) {
    for (const server of servers) await untilServing(server);
    const lostBytes = await ledger.during(async () => {
      await ledger.advance(40);
      if (isSaving) await Promise.all(servers.map((each) => withServer(each, (r) => r.bgsave())));
      return guest.cutPower();
    });
    console.log(`The cut dropped ${lostBytes} bytes, after ${ledger.count} writes`);
    await guest.boot();
    for (const server of servers) {
      await untilServing(server);
      expect(await ledger.check(server)).toEqual(noDamage);
    }
    expect(await guest.run("systemctl show --value --property NRestarts 'tgcache*'")).not.toMatch(
      /[1-9]/,
    );
  }
});
