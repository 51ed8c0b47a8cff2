/** Records the last release's data, backup and logs. Run it once, after each release. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { brotliCompressSync, gzipSync } from 'node:zlib';
import { pack } from 'msgpackr';
import { ask } from '../../../../../src/admin/client/ask.js';
import { TestCluster } from '../../../../harness/processes/clusters.js';
import { digestsOf, machineOf } from '../released-machine.js';
import { lastRelease, releaseFolder } from '../releases.js';
import { contentsOf } from './contents.js';
import { entriesPerDigest, filesOf } from './recordings.js';
import { commandsBeforeSnapshot, commandsInLog, sampleLogs } from './samples.js';

const { release, level } = lastRelease;
const files = filesOf(release);
const folder = releaseFolder();
const program = `${folder}/dist/cmd/tgcache-node.js`;
mkdirSync(files.dir, { recursive: true });

const nodes = await TestCluster.start({ nodes: 1, program: () => program });
const address = nodes.address('n1');
const commands = [...commandsBeforeSnapshot, ['SAVE'], ...commandsInLog];
for (const reply of await ask({ address, password: '', commands, timeoutMs: 60_000 }))
  if (reply instanceof Error) throw reply;
writeFileSync(files.contents, `${JSON.stringify(await contentsOf(nodes), null, 2)}\n`);

await nodes.killAll();
const anonymous = ['--owner=0', '--group=0', '--numeric-owner'];
execFileSync('tar', ['-czf', files.data, ...anonymous, '-C', nodes.node('n1').dataDir, '.']);

nodes.restart('n1');
await nodes.ready();
const backup = path.join(nodes.dir, 'backup');
const words = ['backup', 'create', backup, '--connect', `${address.host}:${address.port}`];
execFileSync(process.execPath, [program, ...words]);
writeFileSync(files.backup, gzipSync(readFileSync(backup), { level: 9 }));
await nodes.destroy();

const logs: Record<string, object> = {};
for (const [name, entries] of Object.entries(sampleLogs(level)))
  logs[name] = { entries, digests: digestsOf(await machineOf(folder), entries, entriesPerDigest) };
writeFileSync(files.logs, brotliCompressSync(pack(logs)));
