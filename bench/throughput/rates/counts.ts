/** Counts what each process does for a command. Counts show gains that the noise of times hides. */

import { readFile, rm } from 'node:fs/promises';
import { type Peer, until } from '../../lib/peers/peer.js';

type Counts = Readonly<Record<string, number>>;

/** The processes of Node.js that `start` starts get the probe. */
export async function withProbe(start: () => Promise<Peer>): Promise<Peer> {
  const before = process.env.NODE_OPTIONS ?? '';
  process.env.NODE_OPTIONS = `${before} --import ${new URL('./count-probe.js', import.meta.url)}`;
  try {
    return await start();
  } finally {
    process.env.NODE_OPTIONS = before;
  }
}

async function countsOf(pid: number): Promise<Counts> {
  const file = `/proc/${pid}/cwd/counts.json`;
  await rm(file, { force: true });
  process.kill(pid, 'SIGUSR2');
  return until('the counts', async () => JSON.parse(await readFile(file, 'utf8')));
}

/** `run` sends a load, and resolves with its number of commands. The busiest process is first. */
export async function printCounts(
  name: string,
  peer: Peer,
  run: () => Promise<number>,
): Promise<void> {
  const before = await Promise.all(peer.pids().map(countsOf));
  const commands = await run();
  const after = await Promise.all(peer.pids().map(countsOf));
  const kinds = Object.keys(before[0]!);
  const rows = after.map((counts, at) =>
    kinds.map((kind) => (counts[kind]! - before[at]![kind]!) / commands),
  );
  const print = (title: string, cells: readonly string[]) =>
    console.log(title.padEnd(22) + cells.map((cell) => cell.padStart(11)).join(''));
  print(name, kinds);
  for (const row of rows.sort((one, other) => other[1]! - one[1]!)) {
    print(
      '  for each command',
      row.map((each) => each.toFixed(each < 100 ? 2 : 0)),
    );
  }
}
