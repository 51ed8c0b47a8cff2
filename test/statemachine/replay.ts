/**
 * A process that runs one of the replicas in replicas.ts. Each line of its input is an entry in
 * base64. It first prints its time and random numbers, and then a line of JSON for each entry.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { replayHost } from '../../src/assembly/replay-host.js';
import { DataDirectory } from '../../src/storage/data-directory.js';
import { replicaKinds } from './replicas.js';

const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-test-'));
const directory = await DataDirectory.open(dir, { nodeId: 'n1', durability: 'os' });
const host = await replayHost(directory);
await directory.close();
rmSync(dir, { recursive: true });

// These differ between processes, and the state must not depend on them.
const offset = new Date(Date.now()).getTimezoneOffset();
console.log(`${Date.now()} ${offset} ${Math.random()} ${(0.5).toLocaleString()}`);
const replica = new replicaKinds[process.argv[2] as keyof typeof replicaKinds](host);
for await (const line of createInterface(process.stdin))
  console.log(JSON.stringify(replica.observe(new Uint8Array(Buffer.from(line, 'base64')))));
