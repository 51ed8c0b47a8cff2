/**
 * Refuses writes just before a majority of the disks would be full, so that the nodes keep running.
 * Commands that add data must leave a reserve. Deletions may use most of that reserve, and a flush
 * always gets through, because it lets the next snapshot free the disk.
 */
import type { Refusal } from '../../group/group.js';
import { limits } from '../../limits.js';
import type { Args } from '../../resp/args.js';
import { mayGrow } from '../../statemachine/api/admission.js';
import { execSpec, forEachQueued, specByOpcode } from '../../statemachine/api/commands.js';
import type { SpecBase } from '../../statemachine/api/specs.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { Consensus } from '../consensus/consensus.js';
import type { SpaceWatch } from '../health/space-watch.js';

export interface SpaceAdmissionOptions {
  readonly state: Pick<AppliedState, 'machine'>;
  readonly consensus: Pick<Consensus, 'driver'>;
  readonly space: Pick<SpaceWatch, 'ofMajority' | 'unreportedBytes'>;
}

/** An entry is written to the journal, and then copied to its final location. */
const copiesPerEntry = 2;

const scriptCommands: readonly string[] = ['eval', 'evalsha', 'fcall'];
const flushCommands: readonly string[] = ['flushall', 'flushdb'];

export class SpaceAdmission {
  constructor(private readonly options: SpaceAdmissionOptions) {}

  /** Returns true if any commands of this total size would be accepted. */
  fits(bytes: number): boolean {
    const space = this.options.space.ofMajority;
    return space === null || copiesPerEntry * (bytes + this.pendingBytes) <= space.bytesForData;
  }

  /** True if a batch may not fit now, but will once a snapshot or pending entries are written. */
  get delaysBatches(): boolean {
    if (this.fits(limits.batchBytesMax)) return false;
    const space = this.options.space.ofMajority!;
    return space.isFreeing || space.bytesForData >= copiesPerEntry * limits.batchBytesMax;
  }

  write(spec: SpecBase, args: Args): Refusal | null {
    if (this.fits(args.byteLength)) return null;
    return this.refusalOf(spec, args, args.byteLength + this.pendingBytes);
  }

  /**
   * Like write(), for a command in a follower's batch. A refusal would reach its client, who can't
   * be made to wait any more, and the batch has already waited for the pending entries.
   */
  forwardedWrite(spec: SpecBase, args: Args): Refusal | null {
    return this.refusalOf(spec, args, Math.max(args.byteLength, this.pendingBytes));
  }

  private refusalOf(spec: SpecBase, args: Args, totalBytes: number): Refusal | null {
    const space = this.options.space.ofMajority;
    if (space === null || flushCommands.includes(spec.name)) return null;
    const freeBytes = this.addsData(spec, args) ? space.bytesForData : space.bytesForDeletions;
    if (copiesPerEntry * totalBytes <= freeBytes) return null;
    // The command may still fit once the snapshot or the pending entries have been written.
    const mayFit = space.isFreeing || copiesPerEntry * args.byteLength <= freeBytes;
    return mayFit ? 'overloaded' : 'full-disk';
  }

  /**
   * The size of the entries that need space, but may be missing from the nodes' reports. Both
   * figures count back from the end of the log, so the larger includes the smaller.
   */
  private get pendingBytes(): number {
    const { consensus, space } = this.options;
    const { driver } = consensus;
    if (driver === null) return 0;
    return Math.max(driver.core.uncommittedBytes, space.unreportedBytes(driver.loggedBytes));
  }

  private addsData(spec: SpecBase, args: Args): boolean {
    // A TGCACHE ONCE write that has been answered before only fetches its stored reply.
    const { sessions } = this.options.state.machine;
    if (args.attempt !== null && !sessions.isOpen(args.attempt)) return false;
    if (mayGrow(spec, args)) return true;
    if (spec !== execSpec) return this.isGrowingScript(spec, args);
    let hasScript = false;
    forEachQueued(args, (opcode, queued) => {
      hasScript ||= this.isGrowingScript(specByOpcode(opcode), queued);
    });
    return hasScript;
  }

  /** What a script does only shows once it has been logged, so its flags have to decide. */
  private isGrowingScript({ container, name }: SpecBase, args: Args): boolean {
    const { scripts } = this.options.state.machine;
    // Some clients answer NOSCRIPT with SCRIPT LOAD instead of EVAL.
    if (container === 'script')
      return name === 'load' && !scripts.runsWhenFull('eval', args.text(2));
    return scriptCommands.includes(name) && !scripts.runsWhenFull(name, args.text(1));
  }
}
