/**
 * Implements `import follow`, which makes a cluster follow a running Redis or Valkey server until
 * it takes over. This file coordinates the stages of the import, and tells the operator what to do
 * next.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { CommandError } from '../../admin/command-error.js';
import { type Operator, reportEveryMs, sizeText } from '../../admin/operator.js';
import type { Reply } from '../../resp/reply.js';
import { listenAddress } from '../export/live-export.js';
import type { ClusterWriter } from '../import/cluster-writer.js';
import { Destination } from '../import/destination.js';
import type { ImportOptions } from '../import/import-options.js';
import { changesBySettings } from '../import/import-settings.js';
import type { RdbContent } from '../import/rdb-content.js';
import { LossLedger } from '../losses/loss-ledger.js';
import { shownKey } from '../rdb/shown-key.js';
import { findSources, openWriter, warningLog } from '../source/both-sides.js';
import type { Scope } from '../source/changes.js';
import { hasAny, scopeOf } from '../source/databases.js';
import { enableEvents, hasEvents } from '../source/events-setting.js';
import type { Source } from '../source/source.js';
import { SourceReader, scan } from '../source/source-reader.js';
import type { SourceServer } from '../source/source-server.js';
import { Audit } from './audit.js';
import { differentSettings } from './different-settings.js';
import { AllForeignChanges, mayContinue } from './foreign-changes.js';
import { NextMaster } from './next-master.js';
import { OnlyImport } from './only-import.js';
import { SourceImport } from './source-import.js';
import { Failover, pauseSteps, rightsFor, stopSteps } from './switch.js';

/** The interval between progress reports once the initial copy is complete. */
const followingEveryMs = 15_000;
const checkEveryMs = 100;
/** The interval between checks for client writes to the cluster. */
const watchEveryMs = 1000;
/** After Ctrl-C, the import gives up if it copies nothing for this time. */
const finishMs = 30_000;
/** The timeout for the final audit, during which the old server's writes are paused. */
const approveMs = 10_000;

const acceptAdvice = 'To switch anyway, press Ctrl-C and run the same command with --accept-loss.';

export interface LiveImportOptions extends ImportOptions {
  /** The address that the source connects to at FAILOVER, and the `masterauth` it must send. */
  readonly listen?: string;
  readonly listenPassword?: string;
  /** The file that keeps the progress. */
  readonly state?: string;
  /** If false, keyspace events are used even if the source allows replication. */
  readonly psync: boolean;
  /** Allows the switch even if some data couldn't be copied. */
  readonly acceptLoss?: true;
}

/** Calls `untilStopped` once copying begins, and shuts down cleanly when its promise resolves. */
export async function importLive(
  source: Source,
  options: LiveImportOptions,
  untilStopped: () => Promise<undefined>,
): Promise<void> {
  const onWarning = warningLog(options.operator);
  const { sources, server } = await findSources(source, options, 'import', onWarning);
  const destination = await Destination.find(options.nodes);
  await new LiveImport(sources, server, destination, options, onWarning).run(untilStopped);
}

class LiveImport {
  /** One import per source. */
  private readonly parts: SourceImport[] = [];
  /** Null until nextMaster() is first called. */
  private master: NextMaster | null = null;
  private failover: Failover | null = null;
  private foreign: AllForeignChanges | null = null;
  private readonly only: OnlyImport;
  private readonly readers: readonly SourceReader[];
  private readonly ledger: LossLedger;
  private audit: Audit | null = null;
  /** The connection for the audit and for other queries to the cluster. */
  private cluster: ClusterWriter | null = null;
  /** Commands that undo what the import has changed at the sources. */
  private readonly undo: string[] = [];
  /** Whether the last changes are being copied. */
  private isStopping = false;
  /** Whether the source is no longer followed. */
  private isEnded = false;
  private readonly name: string;
  private readonly say: Operator['say'];

  constructor(
    private readonly sources: readonly Source[],
    private readonly server: SourceServer,
    private readonly destination: Destination,
    private readonly options: LiveImportOptions,
    private readonly onWarning: (message: string) => void,
  ) {
    const names = sources.map(({ name }) => name);
    this.say = options.operator.say;
    this.name = names.join(', ');
    this.ledger = new LossLedger(options.operator.print);
    this.readers = sources.map((source) => new SourceReader(source, onWarning));
    for (const reader of this.readers) reader.isInCluster = server.isCluster;
    this.only = new OnlyImport(
      destination.shards[0]!.nodes,
      JSON.stringify([names.sort(), options.match, options.db]),
    );
  }

  /** True without `--match` and `--db`. A partial import can't replace the old server. */
  private get isWhole(): boolean {
    return this.options.match === undefined && this.options.db.length === 0;
  }

  /**
   * True if the switch can use Redis's FAILOVER. That makes the old server a replica of the
   * cluster, which isn't possible if the cluster has shards.
   */
  private get canHandOver(): boolean {
    return this.server.hasFailover && !this.destination.isSharded;
  }

  private get isComplete(): boolean {
    return this.parts.every(({ follower }) => follower?.isComplete === true);
  }

  async run(untilStopped: () => Promise<undefined>): Promise<void> {
    try {
      await this.begin();
      const stopped = untilStopped();
      const following = this.parts.map(({ follower }) => follower!.run());
      const others = [this.report(), this.watchClients(), stopped];
      const end = await Promise.race([...following, ...others]);
      if (end !== 'switched') return await this.stop();
      this.isEnded = true;
      for (const { progress } of this.parts) progress.delete();
      await this.lead(stopped);
    } finally {
      this.isEnded = true;
      const { undo } = this;
      if (undo.length > 0) this.say(['To undo the change at the source:', ...undo].join('\n  '));
      for (const part of this.parts) part.close();
      for (const reader of this.readers) reader.close();
      this.cluster?.close();
      this.foreign?.close();
      this.only.close();
      await this.master?.close();
    }
  }

  /** Prepares the import. Throws CommandError before anything is written. */
  private async begin(): Promise<void> {
    const { destination, onWarning, options, readers, server, sources, ledger } = this;
    const { match = null, db, state } = options;
    const isOnlySource = sources.length === 1 && !this.server.isCluster;
    const cluster = await openWriter(destination, onWarning);
    this.cluster = cluster;
    const scope = await scopeOf(cluster, readers[0]!, options);
    const audit = new Audit({
      request: options,
      writer: cluster,
      readers,
      scope,
      server,
      sources,
      ledger,
    });
    this.audit = audit;
    await audit.begin();
    const watcher = await openWriter(destination, onWarning);
    this.foreign = new AllForeignChanges(watcher, scope);
    await this.only.begin(watcher.shards[0]!);
    let answer: Promise<boolean> | null = null;
    for (const [at, source] of sources.entries()) {
      const writer = await openWriter(destination, onWarning);
      const common = { source, writer, scope, match, db, state, isOnlySource, onWarning };
      this.parts.push(
        new SourceImport({
          ...common,
          audit,
          server,
          reader: readers[at]!,
          ledger: ledger.part(),
          replaces: options.replace === true,
          // Check only once, because the answer is the same for all masters of a Redis Cluster.
          mayContinue: (saved) => (answer ??= mayContinue(saved, scope, destination, options)),
        }),
      );
    }
    const haveResumed = await Promise.all(this.parts.map((part) => part.resume()));
    const hasResumed = haveResumed.includes(true);
    if (hasResumed) this.say(`Continuing the import from ${this.name}`);
    const hasOthers = hasResumed || (await this.hasKeys(scope));
    if (hasOthers && !hasResumed && options.replace !== true) {
      throw new CommandError(
        'the cluster already has keys, or has been written to since the import stopped. Use ' +
          '--replace to make it a copy of the source: newer values are lost, and keys that ' +
          'the source does not have are deleted',
      );
    }
    await this.checkClients();
    if (!hasResumed && options.acceptLoss !== true) await audit.refuseOtherDatabases();
    for (const line of await differentSettings(readers, cluster)) this.say(line);
    for (const part of this.parts) {
      const keys = await part.commandKeys();
      const replicates = options.psync && (await part.reader.hasPsync());
      const undo = replicates ? null : await enableEvents(part.reader, part.source, this.say);
      if (undo !== null) this.undo.push(undo);
      part.begin(keys, {
        announce: replicates ? (local) => this.nextMaster().addressFor(local) : null,
        check: hasResumed ? null : (content) => this.check(content),
        hasOthers,
        rate: options.rate ?? Number.POSITIVE_INFINITY,
      });
    }
  }

  /** Repeats checkClients() and renews the import's lock, until the import stops. */
  private async watchClients(): Promise<never> {
    for (;;) {
      await sleep(watchEveryMs);
      if (this.isStopping || this.isEnded) await new Promise(() => {});
      await this.checkClients();
      await this.only.keep();
    }
  }

  /** Throws CommandError if clients write to the cluster. */
  private async checkClients(): Promise<void> {
    const foreign = this.foreign!;
    // During the initial copy, the import's own writes would swamp the change feed, so skip to its
    // end.
    if (!this.isComplete) await foreign.skip();
    const change = this.isComplete ? await foreign.next() : null;
    if (this.isEnded) return;
    if (change === null) return this.noteSeen();
    const behind = this.parts.map((part) => this.stateOf(part)).join('\n');
    const what = change.key === null ? 'all keys' : `'${shownKey(change.key)}'`;
    throw new CommandError(
      `clients are writing to the cluster (${change.event} of ${what}), so the import has ` +
        `stopped to avoid overwriting their data. Until then:\n${behind}\nIf your clients ` +
        'have switched, stop the old server. If not, point them all at the old server and ' +
        'import again with --replace',
    );
  }

  private noteSeen(): void {
    try {
      for (const { progress } of this.parts) progress.seen(this.foreign!.since);
    } catch (error) {
      this.onWarning((error as Error).message);
    }
  }

  private nextMaster(): NextMaster {
    const { listen, listenPassword, nodes, operator } = this.options;
    const [part] = this.parts;
    const canSwitch = this.isWhole && this.canHandOver;
    this.master ??= new NextMaster({
      nodes,
      operator,
      target: this.server.target,
      address: listen === undefined ? null : listenAddress(listen),
      listenPassword,
      takeOver: canSwitch
        ? (id, offset, prepare) =>
            part!.follower!.takeOver(id, offset, () => this.approve().then(prepare))
        : null,
    });
    return this.master;
  }

  /** Returns true if the cluster already has keys in the databases and pattern being imported. */
  private async hasKeys({ databaseOf, databases }: Scope): Promise<boolean> {
    const writer = await openWriter(this.destination, this.onWarning);
    const { match } = this.options;
    try {
      for (const database of databases) {
        const reply = await writer.select(String(databaseOf(database)));
        if (reply instanceof Error) throw new CommandError(`--db ${database}: ${reply.message}`);
        for (const shard of writer.shards) {
          if ((await shard.ask(['DBSIZE'])) === '0') continue;
          if (match === undefined || (await hasAny(scan((words) => shard.ask(words), match))))
            return true;
        }
      }
      return false;
    } finally {
      writer.close();
    }
  }

  /** Reports what will be copied. Throws CommandError if the operator does not agree. */
  private async check(content: RdbContent | null): Promise<void> {
    if (content !== null) {
      const { bytes, keys, leftOut } = content;
      this.say(
        `Copying ${keys} keys from ${this.server.version}, which need about ` +
          `${sizeText(bytes)} of maxmemory`,
      );
      if (leftOut > 0) this.say(`${leftOut} keys are left out:`);
    }
    const changes = await changesBySettings(this.cluster!, content);
    if (changes !== null) await this.options.operator.confirm(changes);
  }

  /** Prints the progress, and how to switch as soon as that is possible. */
  private async report(): Promise<never> {
    let last = '';
    /**
     * Whether there were no losses when announce() was last called, so that it is called again when
     * that changes. It is reset to null while all keys are being copied.
     */
    let announced: boolean | null = null;
    for (let tick = 1; ; tick++) {
      await sleep(checkEveryMs);
      if (this.isStopping || this.isEnded) await new Promise(() => {});
      const { isComplete } = this;
      const isDue = tick % (reportEveryMs / checkEveryMs) === 0;
      if (!isComplete) announced = null;
      else if (isDue || announced === null) {
        await this.audit!.run();
        const { isEmpty } = this.ledger;
        if (isEmpty !== announced && this.canAnnounce) {
          announced = isEmpty;
          await this.announce();
        }
      }
      if (!isDue) continue;
      const problem = await this.failover?.findProblem();
      if (problem != null) this.say(problem);
      if (isComplete && tick % (followingEveryMs / checkEveryMs) !== 0) continue;
      const text = this.parts.map((part) => this.stateOf(part)).join('\n');
      if (text !== last) this.say(text);
      last = text;
    }
  }

  private stateOf({ follower, source }: SourceImport): string {
    const name = this.parts.length === 1 ? '' : `${source.name}: `;
    const { behind, isComplete, state } = follower!;
    if (!isComplete) return `  ${name}${state}`;
    const perSecond = Math.ceil((follower!.takeCopied() * 1000) / followingEveryMs);
    return `  ${name}following, ${perSecond} changed keys per second, ${behind}`;
  }

  private get canAnnounce(): boolean {
    const isUndecided = this.parts.some(({ follower }) => follower!.isUndecided);
    return !isUndecided && !this.isStopping && !this.isEnded;
  }

  /** Reports whether the copy is complete, and how to switch unless that would lose data. */
  private async announce(): Promise<void> {
    const { name, ledger } = this;
    const { isEmpty } = ledger;
    if (isEmpty)
      this.say(`Complete: the cluster has all keys from ${name}, and is following every change.`);
    else
      this.say(
        [`Incomplete: the cluster is following ${name}, but:`, ...ledger.report()].join('\n'),
      );
    if (!isEmpty && this.options.acceptLoss !== true) {
      if (this.isWhole) this.say(acceptAdvice);
      return;
    }
    const notes = await this.notes();
    if (notes.length > 0)
      this.say(['Before clients switch, the cluster needs:', ...notes].join('\n  '));
    const how = isEmpty ? 'without losing a write' : 'with the accepted loss';
    if (!this.isWhole) {
      this.say(`To finish ${how}, stop writing to these keys, and then press Ctrl-C.`);
      return;
    }
    const steps = await this.switchSteps();
    const first = await rightsFor(steps, this.sources[0]!, this.readers[0]!);
    this.say([...first, [`To switch ${how}:`, ...steps].join('\n  ')].join('\n'));
  }

  /**
   * Returns what clients may need before they can use the cluster, even though no data was lost.
   */
  private async notes(): Promise<string[]> {
    const { notes } = this.audit!;
    if (this.destination.isSharded)
      return [...notes, 'Redis Cluster clients, because it has shards'];
    if (this.server.isCluster) return notes;
    const reply = await this.cluster!.shards[0]!.ask(['CONFIG', 'GET', 'cluster-enabled']);
    if (String((reply as readonly Reply[])[1]) === 'no') return notes;
    return [
      ...notes,
      'CONFIG SET cluster-enabled no, if they expect a standalone server like the old one',
    ];
  }

  /**
   * Throws if the old server must not hand over. The ledger is checked again, because the operator
   * may run a FAILOVER command that was printed before a loss occurred.
   */
  private async approve(): Promise<void> {
    try {
      await this.auditWithin(approveMs);
      if (this.options.acceptLoss !== true) this.ledger.check('it would lose data:');
    } catch (error) {
      const advice = this.ledger.isEmpty ? 'Try again.' : acceptAdvice;
      const { message } = error as Error;
      this.say(
        `The old server is still the master, because the switch was refused: ${message}\n${advice}`,
      );
      throw new Error('the import refused the switch: see its output for the reason');
    }
  }

  private async auditWithin(timeoutMs: number): Promise<void> {
    const late = sleep(timeoutMs, 'late', { ref: false });
    if ((await Promise.race([this.audit!.run(), late])) !== 'late') return;
    throw new CommandError('users, databases and evictions could not be checked in time');
  }

  private async switchSteps(): Promise<readonly string[]> {
    const [part] = this.parts;
    const { address } = part!.follower!;
    // If the import follows keyspace events and those may be disabled, Ctrl-C copies all keys
    // again, which could outlast a CLIENT PAUSE. So the operator has to stop the writers instead.
    if (address === null && (await Promise.all(this.readers.map(hasEvents))).includes(false)) {
      return stopSteps;
    }
    if (!this.canHandOver || address === null) return pauseSteps(this.sources, this.server);
    const refusal = await this.master!.refusal();
    if (refusal !== null) {
      this.say(`The old server cannot follow the cluster after the switch: ${refusal}`);
      return pauseSteps(this.sources, this.server);
    }
    this.failover = new Failover(part!.source, part!.reader, this.master!, address);
    return this.failover.steps();
  }

  private async stop(): Promise<void> {
    const { isComplete } = this;
    this.isStopping = true;
    await this.checkClients();
    if (isComplete) this.say('Copying the last changes. Press Ctrl-C again to stop immediately.');
    const haveAll = await Promise.all(this.parts.map(({ follower }) => follower!.finish(finishMs)));
    const next = 'Run the same command again to continue.';
    if (!isComplete) throw new CommandError(`stopped before all keys were copied. ${next}`);
    if (haveAll.includes(false)) {
      throw new CommandError(`stopped before the last changes were copied. ${next}`);
    }
    await this.auditWithin(finishMs);
    await this.foreign!.next();
    for (const { progress } of this.parts) {
      progress.seen(this.foreign!.since);
      progress.end();
    }
    this.ledger.check('stopped, and the cluster is not a complete copy:');
    this.say(
      `Stopped. The cluster has all changes up to now, but won't receive later ones. ${next}`,
    );
  }

  /** After the switch, replicates the cluster's changes to the old server until Ctrl-C. */
  private async lead(stopped: Promise<undefined>): Promise<void> {
    const { name } = this;
    const has = this.ledger.isEmpty
      ? `has every write that ${name} acknowledged`
      : `has taken over from ${name}, with the accepted loss`;
    this.say(
      `Switched: the cluster ${has}, and that server now refuses writes. Point all clients ` +
        'at the cluster.',
    );
    if (this.server.canFollow) {
      this.say(
        'The old server is following the cluster, so that you can switch back. To stop ' +
          'that, press Ctrl-C.',
      );
      await stopped;
      this.say(`${name} no longer receives changes. To send them again, use 'export serve'.`);
      this.master!.checkLosses();
    }
    this.ledger.check(`the cluster is missing data that only ${name} has:`);
  }
}
