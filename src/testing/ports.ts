/**
 * Reserves ports for nodes on this machine. A port belongs to the process that has reserved it,
 * even while no node listens on it: other tests run at the same time, and a node that is down must
 * get its own port back.
 */
import { chmodSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';

/**
 * The range lies below the ephemeral ports. Otherwise, an outgoing connection could take a stopped
 * node's port, and keep the node from restarting.
 */
const portRange = { first: 11_000, count: 9000 };
/**
 * Maximum number of ports that one process tries in its lifetime. It keeps its reserved ports until
 * it exits, and a test run of several hours needs a few thousand.
 */
const triesMax = 100_000;

/** Contains a file for each reserved port, with the id of its process. */
const claimsDir = path.join(tmpdir(), 'tgcache-ports');
const claimed = new Set<number>();
process.on('exit', () => {
  for (const port of claimed) rmSync(claimFileOf(port), { force: true });
});

function claimFileOf(port: number): string {
  return path.join(claimsDir, String(port));
}

/** Reserves a port. Returns false if it belongs to this process or to another running one. */
function claim(port: number): boolean {
  const isNew = mkdirSync(claimsDir, { recursive: true }) !== undefined;
  // Other users of this machine need write access too.
  if (isNew) chmodSync(claimsDir, 0o1777);
  if (claimed.has(port)) return false;
  if (!writeClaim(port)) {
    if (isAlive(ownerOf(port))) return false;
    if (!deleteClaim(port) || !writeClaim(port)) return false;
  }
  claimed.add(port);
  return true;
}

/** Deletes the file of a port. Returns false if it belongs to another user. */
function deleteClaim(port: number): boolean {
  try {
    rmSync(claimFileOf(port), { force: true });
    return true;
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException;
    if (['EACCES', 'EPERM'].includes(code)) return false;
    throw error;
  }
}

function writeClaim(port: number): boolean {
  try {
    writeFileSync(claimFileOf(port), String(process.pid), { flag: 'wx' });
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

/**
 * Returns the ID of the process that reserved the port, or NaN if its file is still empty or was
 * just deleted.
 */
function ownerOf(port: number): number {
  try {
    return Number.parseInt(readFileSync(claimFileOf(port), 'utf8'), 10);
  } catch {
    return Number.NaN;
  }
}

function isAlive(pid: number): boolean {
  // An unknown owner may be writing its claim right now, so treat the port as taken.
  if (Number.isNaN(pid)) return true;
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

function canListen(port: number): Promise<boolean> {
  const server = net.createServer();
  return new Promise((resolve) => {
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}

/** Reserves the port, and returns true if that succeeded and nothing is listening on it. */
async function isFree(port: number): Promise<boolean> {
  return claim(port) && (await canListen(port));
}

let tries = 0;

function randomPort(): number {
  if (++tries > triesMax) throw new Error(`${triesMax} ports tried: too many are in use`);
  return portRange.first + Math.floor(Math.random() * portRange.count);
}

/** Reserves free ports for this process until it ends. */
export async function freePorts(count: number): Promise<number[]> {
  const found: number[] = [];
  while (found.length < count) {
    const port = randomPort();
    if (await isFree(port)) found.push(port);
  }
  return found;
}

/**
 * Returns a base port at which `nodes` nodes fit with the usual layout: consecutive client ports,
 * HTTP ports 1,000 higher, and peer ports 10,000 higher. `shards` lists each shard's offset from
 * the base port.
 */
export async function freeBasePort(nodes: number, shards = [0]): Promise<number> {
  for (;;) {
    const base = randomPort();
    const offsets = shards.flatMap((first) => [first, first + 1000, first + 10_000]);
    const ports = offsets.flatMap((offset) =>
      Array.from({ length: nodes }, (_, at) => base + offset + at),
    );
    const free = await Promise.all(ports.map(isFree));
    if (free.every((each) => each)) return base;
  }
}
