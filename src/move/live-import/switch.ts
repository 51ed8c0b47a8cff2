/**
 * Builds the instructions for switching clients from a source to the cluster, and diagnoses a
 * FAILOVER that hangs.
 */

import { parseInfo } from '../../admin/client/info.js';
import { formatHostPort, type HostPort } from '../../net/host-port.js';
import type { Reply } from '../../resp/reply.js';
import { redisCli, type Source } from '../source/source.js';
import { isForbidden, type SourceReader } from '../source/source-reader.js';
import type { SourceServer } from '../source/source-server.js';
import type { NextMaster } from './next-master.js';

export const stopSteps: readonly string[] = [
  "Stop your applications' writes. Then press Ctrl-C here, wait for the import to exit, and",
  'point all clients at the cluster.',
];

/** Returns the instructions for pausing writes on sources that can't use FAILOVER. */
export function pauseSteps(
  sources: readonly Source[],
  { canHoldWrites }: Pick<SourceServer, 'canHoldWrites'>,
): readonly string[] {
  // Before Redis 6.2, CLIENT PAUSE can't pause writes while still serving reads.
  if (!canHoldWrites) return stopSteps;
  return [
    ...sources.map((source) => `${redisCli(source)} client pause 600000 write`),
    'Then press Ctrl-C here, and point all clients at the cluster. The old servers only pause',
    'writes for ten minutes, so stop them before then.',
  ];
}

/**
 * For each command in the instructions: how it appears there, the ACL rule that it needs, and a
 * harmless probe whose arguments no server accepts.
 */
const probes = [
  ['config set', '+config|set', ['CONFIG', 'SET', 'no-such-setting', '']],
  ['failover to', '+failover', ['FAILOVER', 'no-such-option']],
  ['client pause', '+client|pause', ['CLIENT', 'PAUSE', 'no-time']],
] as const;

/** Returns an instruction to grant any permissions that the import's user lacks for these steps. */
export async function rightsFor(
  steps: readonly string[],
  { login }: Source,
  reader: Pick<SourceReader, 'ask'>,
): Promise<readonly string[]> {
  const used = probes.filter(([words]) => steps.some((step) => step.includes(` ${words} `)));
  const replies = await reader.ask(
    0,
    used.map(([, , probe]) => probe),
  );
  const missing = used.filter((_, at) => isForbidden(replies[at])).map(([, right]) => right);
  if (missing.length === 0) return [];
  const user = login.user ?? 'default';
  return [`First, ask the source's administrator to run: ACL SETUSER ${user} ${missing.join(' ')}`];
}

/**
 * Guides a switch that uses Redis's FAILOVER command. The import listens at `address` and poses as
 * the source's new master.
 */
export class Failover {
  private readonly cli: string;
  /** True if the last check found the FAILOVER hanging. */
  private isSuspected = false;
  private isReported = false;

  constructor(
    source: Source,
    private readonly reader: SourceReader,
    private readonly master: NextMaster,
    private readonly address: HostPort,
  ) {
    this.cli = redisCli(source);
  }

  async steps(): Promise<readonly string[]> {
    const { address, cli, master } = this;
    const [encrypted] = await this.reader.ask(0, [['CONFIG', 'GET', 'tls-replication']]);
    const isEncrypted = Array.isArray(encrypted) && String((encrypted as Reply[])[1]) === 'yes';
    return [
      ...(master.password === '' ? [] : [`${cli} config set masterauth ${master.password}`]),
      ...(isEncrypted ? [`${cli} config set tls-replication no`] : []),
      `${cli} failover to ${address.host} ${address.port} timeout 10000`,
    ];
  }

  /**
   * Returns advice if the source refuses writes but can't connect to its new master, which it would
   * retry forever. Returns null if all is well or the problem was already reported.
   */
  async findProblem(): Promise<string | null> {
    const info = parseInfo(String(await this.reader.must(0, ['INFO', 'replication'])));
    const isHanging =
      info.get('master_failover_state') === 'failover-in-progress' &&
      info.get('master_link_status') === 'down';
    const isNew = isHanging && this.isSuspected && !this.isReported;
    // This state is normal right after FAILOVER, so it must be seen twice in a row.
    this.isSuspected = isHanging;
    this.isReported = isHanging && (this.isReported || isNew);
    if (!isNew) return null;
    return (
      `The old server refuses writes, but cannot connect to ${formatHostPort(this.address)}. ` +
      'Let it accept writes again, and choose another address with --listen:\n' +
      `  ${this.cli} failover abort`
    );
  }
}
