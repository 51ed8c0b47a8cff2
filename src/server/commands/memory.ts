/** MEMORY, which reports the memory usage of keys and of the node. */
import { getHeapStatistics } from 'node:v8';
import type { GroupReport } from '../../group/group-report.js';
import { doubleOf, writeFields } from '../../resp/reply-fields.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { residentBytes } from '../../runtime/memory-sizes.js';
import { keyspaceSubcommands } from '../../statemachine/api/commands.js';
import { container, type LocalSpec, local } from '../local-spec.js';
import { type MemoryParts, memoryStats } from '../metrics/memory.js';

export interface MemoryCommandParts extends MemoryParts {
  readonly report: GroupReport;
}

const shared = { group: 'server', acl: ['slow'], flags: [], since: '4.0.0' } as const;
const MiB = 1024 * 1024;
/** With less data than this, the process's fixed overhead would dominate the ratios. */
const smallBytes = 5 * MiB;
/** The report mentions peak or resident memory above this multiple of the memory in use. */
const ratioMax = 1.5;

export function memoryCommands(parts: MemoryCommandParts): LocalSpec[] {
  const plain = (name: string, summary: string, run: (reply: ReplySink) => void) =>
    local(name, 2, { ...shared, summary }, (_client, _args, reply) => run(reply));
  return [
    container('memory', { ...shared, summary: 'Reports how much memory keys and this node use.' }, [
      ...keyspaceSubcommands.filter((spec) => spec.container === 'memory'),
      plain('stats', "Breaks down this node's memory use.", (reply) => stats(parts, reply)),
      plain('doctor', "Checks this node's memory use, and suggests what to do.", (reply) =>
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
    // This compares the process's resident memory with the allocator's. We report the whole process
    // as the allocator, so there is no overhead.
    'rss-overhead.ratio': doubleOf(1),
    'rss-overhead.bytes': 0,
    fragmentation: doubleOf(memory.resident / memory.used),
    'fragmentation.bytes': memory.resident - memory.used,
  });
}

/** Returns the report of MEMORY DOCTOR. */
function diagnosis(parts: MemoryCommandParts): string {
  const { used, peak, resident, dataset } = memoryStats(parts);
  const { warning } = parts.report.memory.facts();
  const found = warning ? [`Warning: ${warning}.`] : [];
  const isMeasurable = dataset >= smallBytes;
  if (isMeasurable && peak / used > ratioMax) {
    found.push(
      `Memory use peaked at ${(peak / used).toFixed(1)} times its current level. ` +
        "Allow for such peaks when you choose the node's memory-limit.",
    );
  }
  if (isMeasurable && resident / used > ratioMax) {
    found.push(
      `The process occupies ${(resident / used).toFixed(1)} times the memory that it is using. ` +
        'Nodes return unused memory automatically, so this only matters if used_memory_rss in ' +
        'INFO stays close to memory_limit. In that case, lower maxmemory or add memory.',
    );
  }
  if (found.length > 0) return found.map((line) => `- ${line}\n`).join('');
  return isMeasurable
    ? 'No memory problems found.\n'
    : `This node holds less than ${smallBytes / MiB} MiB of data, too little to analyze.\n`;
}

function engineReport(): string {
  const usage = Object.entries({ resident: residentBytes(), ...getHeapStatistics() });
  return usage.map(([name, bytes]) => `${name}: ${bytes}\n`).join('');
}
