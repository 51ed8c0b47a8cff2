/** MEMORY, which reports the memory usage of keys and of the node. */
import { getHeapStatistics } from 'node:v8';
import type { GroupReport } from '../../group/group.js';
import { doubleOf, writeFields } from '../../resp/reply-fields.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { residentBytes } from '../../runtime/memory-sizes.js';
import { keyspaceSubcommands } from '../../statemachine/api/commands.js';
import { container, type LocalSpec, local } from '../local-spec.js';
import { type MemoryParts, memoryStats } from '../metrics/memory.js';

/** The parts of the server that these commands use. */
export interface MemoryCommandParts extends MemoryParts {
  readonly report: GroupReport;
}

const shared = { group: 'server', acl: ['slow'], flags: [], since: '4.0.0' } as const;
const MiB = 1024 * 1024;
/** As in Redis, smaller datasets are not analyzed. */
const smallBytes = 5 * MiB;
/** Ratio of resident to used memory above which the report contains a warning. */
const fragmentationMax = 1.5;

export function memoryCommands(parts: MemoryCommandParts): LocalSpec[] {
  const plain = (name: string, summary: string, run: (reply: ReplySink) => void) =>
    local(name, 2, { ...shared, summary }, (_client, _args, reply) => run(reply));
  return [
    container('memory', { ...shared, summary: 'A container for memory diagnostics commands.' }, [
      ...keyspaceSubcommands.filter((spec) => spec.container === 'memory'),
      plain('stats', 'Returns details about memory usage.', (reply) => stats(parts, reply)),
      plain('doctor', 'Outputs a memory problems report.', (reply) =>
        reply.verbatim('txt', diagnosis(parts)),
      ),
      plain('malloc-stats', 'Returns the memory statistics of the JavaScript engine.', (reply) =>
        reply.verbatim('txt', engineReport()),
      ),
      plain('purge', 'Accepted without effect: a node returns unused memory by itself.', (reply) =>
        reply.ok(),
      ),
    ]),
  ];
}

function stats(parts: MemoryCommandParts, reply: ReplySink): void {
  const memory = memoryStats(parts);
  const { keys } = parts.report.keyspaceInfo();
  const share = (part: number, whole: number) => (whole === 0 ? 0 : (part * 100) / whole);
  writeFields(reply, {
    'peak.allocated': memory.peak,
    'total.allocated': memory.used,
    'startup.allocated': memory.startup,
    'replication.backlog': 0,
    'clients.slaves': 0,
    'clients.normal': memory.clients,
    'cluster.links': 0,
    'aof.buffer': 0,
    'lua.caches': 0,
    'functions.caches': 0,
    'overhead.total': memory.overhead,
    'keys.count': keys,
    'keys.bytes-per-key': keys === 0 ? 0 : Math.floor(memory.dataset / keys),
    'dataset.bytes': memory.dataset,
    'dataset.percentage': doubleOf(share(memory.dataset, memory.used)),
    'peak.percentage': doubleOf(share(memory.used, memory.peak)),
    'allocator.allocated': memory.used,
    'allocator.active': memory.reserved,
    'allocator.resident': memory.resident,
    'allocator-fragmentation.ratio': doubleOf(memory.reserved / memory.used),
    'allocator-fragmentation.bytes': memory.reserved - memory.used,
    'allocator-rss.ratio': doubleOf(memory.resident / memory.reserved),
    'allocator-rss.bytes': memory.resident - memory.reserved,
    // All memory of the process belongs to the engine.
    'rss-overhead.ratio': doubleOf(1),
    'rss-overhead.bytes': 0,
    fragmentation: doubleOf(memory.resident / memory.used),
    'fragmentation.bytes': memory.resident - memory.used,
  });
}

/** Implements MEMORY DOCTOR with those checks of Redis that apply here (getMemoryDoctorReport). */
function diagnosis(parts: MemoryCommandParts): string {
  const { used, peak, resident, dataset } = memoryStats(parts);
  if (dataset < smallBytes) {
    return (
      'Hi Sam, this instance is empty or is using very little memory, my issues detector ' +
      "can't be used in these conditions. Please, leave for your mission on Earth and fill it " +
      'with some data. The new Sam and I will be back to our programming as soon as I finished ' +
      'rebooting.\n'
    );
  }
  const found: string[] = [];
  if (peak / used > fragmentationMax) {
    found.push(
      ' * Peak memory: In the past this instance used more than 150% the memory that is ' +
        'currently using. The memory is kept for later growth.',
    );
  }
  if (resident / used > fragmentationMax) {
    found.push(
      ' * High total RSS: This instance has a memory fragmentation and RSS overhead greater ' +
        'than 1.5: the JavaScript engine holds memory that it does not use at the moment.',
    );
  }
  if (found.length === 0) {
    return (
      "Hi Sam, I can't find any memory issue in your instance. I can only account for what " +
      'occurs on this base.\n'
    );
  }
  const head = 'Sam, I detected a few issues in this Redis instance memory implants:\n\n';
  return `${head}${found.join('\n\n')}\n\nI'm here to keep you safe, Sam. I want to help you.\n`;
}

function engineReport(): string {
  const usage = Object.entries({ resident: residentBytes(), ...getHeapStatistics() });
  return usage.map(([name, bytes]) => `${name}: ${bytes}\n`).join('');
}
