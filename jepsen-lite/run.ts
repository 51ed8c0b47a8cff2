/**
 * Drives a whole run. It starts one cluster after another and takes each through its controls and
 * phases, until the time is up. For every violation it keeps the history and the nodes' logs and
 * data.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Prng } from '../src/statemachine/api/bytes.js';
import { holdMs, type Kind, kindsFor } from './catalog.js';
import type { Report } from './check.js';
import { powerLossControl, staleReadControl } from './control.js';
import { judge } from './judge.js';
import { churn, membersMax } from './membership-nemeses.js';
import { type FaultTargets, type Nemesis, shuffled } from './nemesis.js';
import { runPhase } from './phase.js';
import { pictureOf } from './picture.js';
import type { Recorder } from './recorder.js';
import { phaseLine, summary } from './report.js';
import { type Network, type Rig, startRig } from './rig.js';
import { startOtherShard } from './shards.js';
import type { PhaseSummary, RunReport } from './statistics.js';

export interface RunOptions {
  /** The sizes of the clusters, which alternate. */
  readonly nodes: readonly number[];
  readonly minutes: number;
  /** The number of phases after which the run ends. */
  readonly rounds: number;
  readonly workloads: readonly string[];
  readonly nemeses: readonly Nemesis[];
  /** The networks of the clusters, which alternate. */
  readonly networks: readonly Network[];
  readonly seed: number;
  /** False if durations are printed but not checked, for machines that do other work too. */
  readonly judgesTimes: boolean;
  /**
   * The directory in which every history is kept. Null for a temporary one, which is deleted if
   * nothing was found.
   */
  readonly dir: string | null;
  readonly say: (line: string) => void;
}

const electionTimeoutMs = 1000;
const phasesPerCluster = 8;
/** Maximum number of attempts at a control, which is repeated if it was inconclusive. */
const controlTriesMax = 5;
/** The run is aborted once this many clusters have failed to start or recover. */
const brokenMax = 5;

function lengthOf({ minutes, rounds }: RunOptions): string {
  return Number.isFinite(rounds) ? `${rounds} rounds` : `${minutes} minutes`;
}

/**
 * Returns 0 if nothing was found, 1 for a violation or an undetected control, and 2 if a history is
 * undecided or the stale read control was never conclusive.
 */
export function exitCodeOf(report: RunReport): 0 | 1 | 2 {
  // `deafControls` counts undetected controls, and `broken` the clusters that didn't start or
  // recover.
  const { phases, deafControls, isControlInconclusive, broken } = report;
  if (deafControls + broken > 0 || phases.some(({ isFine }) => !isFine)) return 1;
  return isControlInconclusive || phases.some(({ undecided }) => undecided) ? 2 : 0;
}

export class Run {
  private readonly random = new Prng();
  private readonly dir: string;
  private readonly kinds: readonly Kind[];
  private readonly phases: PhaseSummary[] = [];
  private readonly skipped = new Map<string, string>();
  /** The names of the nemeses that have run. */
  private readonly reached = new Set<string>();
  private readonly untilMs: number;
  private queue: Nemesis[] = [];
  private controls = 0;
  private deafControls = 0;
  private staleReadControl: 'not tried' | 'inconclusive' | 'conclusive' = 'not tried';
  private broken = 0;

  constructor(private readonly options: RunOptions) {
    this.random.seed(options.seed);
    this.dir = options.dir ?? mkdtempSync(path.join(tmpdir(), 'jepsen-lite-'));
    mkdirSync(this.dir, { recursive: true });
    this.kinds = kindsFor(options.workloads);
    this.untilMs = performance.now() + options.minutes * 60_000;
  }

  async execute(): Promise<RunReport> {
    const { say, nodes, seed } = this.options;
    say(`jepsen-lite: seed ${seed}, ${lengthOf(this.options)}, histories in ${this.dir}`);
    await this.powerControl();
    for (let round = 0; round === 0 || !this.isOver; round++) {
      const kind = this.kinds[round % this.kinds.length]!;
      const turn = Math.floor(round / this.kinds.length);
      await this.round(round, kind, nodes[turn % nodes.length]!).catch((error: Error) => {
        this.broken++;
        say(`VIOLATION a cluster broke: ${error.message}`);
        if (this.broken >= brokenMax) throw error;
      });
    }
    const report = this.report();
    for (const line of summary(report)) say(line);
    if (this.options.dir === null && exitCodeOf(report) !== 1)
      rmSync(this.dir, { recursive: true, force: true });
    else say(`kept: ${this.dir}`);
    return report;
  }

  private get isOver(): boolean {
    return performance.now() > this.untilMs || this.phases.length >= this.options.rounds;
  }

  private report(): RunReport {
    const { phases, skipped, controls, deafControls, broken } = this;
    const names = this.options.nemeses.map(({ name }) => name);
    const notReached = names.filter((name) => !this.reached.has(name) && !skipped.has(name));
    const isControlInconclusive = this.staleReadControl === 'inconclusive';
    return { phases, skipped, notReached, controls, deafControls, isControlInconclusive, broken };
  }

  /**
   * Starts one cluster of this kind, runs its phases, and stops it. Here `round` numbers the
   * clusters, whereas the `rounds` option counts phases.
   */
  private async round(round: number, kind: Kind, nodes: number): Promise<void> {
    const dir = path.join(this.dir, `round-${round}`);
    // Half of the clusters take snapshots continuously.
    const settings = (round >> 1) % 2 === 0 ? [] : ['snapshot-threshold-bytes=64kb'];
    const set = [...kind.settings, ...settings];
    const disks = this.options.nemeses.some(({ name }) => /^disk|power/.test(name));
    const { networks } = this.options;
    const hasShards = kind.name === 'shards';
    // A node in a namespace cannot reach the other shard.
    const network = hasShards ? 'relays' : (networks[round % networks.length] ?? 'relays');
    const spares = this.options.nemeses.includes(churn) ? membersMax - nodes : 0;
    // A rig is a cluster together with the links, clocks and disks that nemeses act on.
    const rig = await startRig({
      dir,
      nodes,
      spares,
      set,
      network,
      disks,
      holdMs,
      slowDisks: this.options.nemeses.some(({ name }) => name.startsWith('hung-disk')),
      random: this.random,
    });
    // `noNamespaces` and `noDisks` give the reason if this machine couldn't provide them.
    if (rig.noNamespaces !== null) this.options.say(`no namespaces: ${rig.noNamespaces}`);
    if (rig.noDisks !== null) this.skipWithoutDisks(rig.noDisks);
    let isFine = false;
    let otherShard: FaultTargets['otherShard'];
    try {
      if (hasShards) otherShard = await startOtherShard(rig.harm);
      isFine = await this.phasesOn({ ...rig, harm: { ...rig.harm, otherShard } }, kind, round);
    } finally {
      await otherShard?.killAll();
      await rig.stop(isFine);
    }
  }

  /** Runs the control and the phases on one cluster. Returns false if any of them failed. */
  private async phasesOn(rig: Rig, kind: Kind, round: number): Promise<boolean> {
    if (kind.name === 'redirect' && !(await this.control(rig.harm))) return false;
    for (let phase = 0; phase < phasesPerCluster && (phase === 0 || !this.isOver); phase++) {
      const nemesis = this.next(rig.harm);
      if (nemesis === null) break;
      // Stop using a cluster after a violation, because further phases could destroy the evidence.
      if (!(await this.phase(`${round}.${phase}`, nemesis, kind, rig))) return false;
    }
    return true;
  }

  private skipWithoutDisks(reason: string): void {
    for (const { name } of this.options.nemeses) {
      if (/^disk|power/.test(name) && !this.skipped.has(name)) {
        this.skipped.set(name, reason);
        this.options.say(`${name}: skipped, ${reason}`);
      }
    }
  }

  /**
   * Returns the next nemesis. The seed determines the order, and each one runs once before any is
   * repeated.
   */
  private next(harm: FaultTargets): Nemesis | null {
    for (let tries = 0; tries <= this.options.nemeses.length; tries++) {
      if (this.queue.length === 0) this.queue = shuffled(this.options.nemeses, this.random);
      const nemesis = this.queue.shift();
      if (nemesis === undefined) return null;
      const reason = nemesis.impossible?.(harm) ?? null;
      if (reason === null) return nemesis;
      if (!this.reached.has(nemesis.name) && !this.skipped.has(nemesis.name)) {
        this.skipped.set(nemesis.name, reason);
      }
    }
    return null;
  }

  /** Runs and checks one phase. Returns false if it found a violation. */
  private async phase(name: string, nemesis: Nemesis, kind: Kind, rig: Rig): Promise<boolean> {
    const { harm, network } = rig;
    const { workloads, forward } = kind;
    const { judgesTimes } = this.options;
    const what = { nemesis, workloads, harm, name, forward };
    const result = await runPhase({ ...what, electionTimeoutMs, judgesTimes });
    this.reached.add(nemesis.name);
    this.skipped.delete(nemesis.name);
    const { history, ...measured } = result;
    const { verdict, text, report } = judge(history);
    const problems = verdict === 'not linearizable' ? [...result.problems, text] : result.problems;
    const count = (st: string) => history.operations.filter((each) => each.st === st).length;
    const phase: PhaseSummary = {
      ...measured,
      refused: count('fail'),
      unknown: count('unknown'),
      problems,
      kind: kind.name,
      network,
      nodes: harm.cluster.ids.length,
      undecided: verdict === 'unknown',
      isFine: problems.length === 0,
    };
    this.phases.push(phase);
    this.options.say(phaseLine(phase));
    const wanted = !phase.isFine || phase.undecided || this.options.dir !== null;
    if (wanted) this.keep(`phase-${name}-${nemesis.name}`, history, report);
    return phase.isFine;
  }

  /** Saves the history and, if it isn't linearizable, an HTML timeline of the violation. */
  private keep(name: string, recorder: Recorder, report: Report): void {
    const file = path.join(this.dir, `${name}.jsonl`);
    writeFileSync(file, recorder.toJsonl());
    this.options.say(`  the history: ${file}`);
    if (report.failure === null) return;
    const picture = path.join(this.dir, `${name}.html`);
    writeFileSync(picture, pictureOf(path.basename(file), report));
    this.options.say(`  a picture: ${picture}`);
  }

  /**
   * Runs the power loss control, once per run. It may take several attempts, because nothing is
   * lost if the kernel happens to have just flushed its cache.
   */
  private async powerControl(): Promise<void> {
    if (!this.options.nemeses.some(({ name }) => name === 'power-loss')) return;
    let lost: number | null = 0;
    for (let tries = 0; lost === 0 && tries < controlTriesMax; tries++) {
      lost = await this.losePowerWithoutSync();
    }
    if (lost === null) return;
    this.controls++;
    if (lost === 0) this.deafControls++;
    this.options.say(
      lost > 0
        ? `control: a power loss with durability os lost ${lost} writes, as it must`
        : 'CONTROL FAILED: power losses with durability os lost nothing',
    );
  }

  /** Returns the number of lost writes, or null if this machine does not support power losses. */
  private async losePowerWithoutSync(): Promise<number | null> {
    const { random, dir } = this;
    const own = { dir: path.join(dir, 'control'), nodes: 3, spares: 0, random } as const;
    const rig = await startRig({
      ...own,
      network: 'relays',
      set: ['durability=os'],
      disks: true,
      holdMs,
    });
    try {
      return rig.noDisks === null ? await powerLossControl(rig.harm) : null;
    } finally {
      await rig.stop(true);
    }
  }

  /**
   * Runs the stale read control. Returns false if the checker failed to reject the stale reads, and
   * true if it rejected them or the control was inconclusive.
   */
  private async control(harm: FaultTargets): Promise<boolean> {
    let history: Recorder | null = null;
    for (let tries = 0; history === null && tries < controlTriesMax; tries++) {
      history = await staleReadControl(harm);
    }
    if (history === null) {
      this.options.say('control: inconclusive, because no write or no read succeeded');
      if (this.staleReadControl === 'not tried') this.staleReadControl = 'inconclusive';
      return true;
    }
    this.staleReadControl = 'conclusive';
    this.controls++;
    const { verdict, report } = judge(history);
    if (verdict === 'not linearizable') {
      this.options.say('control: stale follower reads are judged not linearizable, as they must');
      return true;
    }
    this.deafControls++;
    this.options.say('CONTROL FAILED: stale follower reads were not found out');
    this.keep(`control-${this.controls}`, history, report);
    return false;
  }
}
