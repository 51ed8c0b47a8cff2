/**
 * Changes the state of one node outside of the log, and judges what the cluster makes of it. The
 * change is a setting that nothing reads, so the histories of clients must stay linearizable.
 */
import { parseVerification, verificationSetting } from '../../../src/group/verification.js';
import { SimFailure } from './failure.js';
import type { SimNode } from './sim-node.js';

const mark = 'changed-outside';
const settingOf = ({ parts }: SimNode, name: string) =>
  parts?.state.machine.clusterSetting(name) ?? null;

export const isChanged = (node: SimNode) => settingOf(node, mark) !== null;

export class WrongStates {
  /** The nodes that have had the changed state at some time, also from a snapshot. */
  private readonly reached = new Set<SimNode>();
  private rotten: SimNode | null = null;
  private wasFound = false;
  /** True once the state of a node has been changed, which makes the nodes' summaries differ. */
  hasChangedState = false;

  /** Every fourth seed damages a file instead of the state, if the cluster can spare the node. */
  damage(nodes: readonly SimNode[], nemesis: { rot(node: SimNode): void }, seed: number): void {
    const running = nodes.filter(({ core }) => core !== null);
    const node = running[(seed >> 2) % running.length];
    if (node === undefined) return;
    if (seed % 4 === 3) nemesis.rot(node);
    if (node.disk.flipped) this.rotten = node;
    else this.changeState(node);
  }

  private changeState({ parts }: SimNode): void {
    parts!.state.machine.links.set(mark, 'yes');
    this.hasChangedState = true;
  }

  /** Checks after each event that there is no false alarm. */
  check(node: SimNode): void {
    if (isChanged(node)) this.reached.add(node);
    const { isWrong } = node.parts!.state;
    this.wasFound ||= isWrong;
    if (isWrong && !this.reached.has(node))
      throw new SimFailure('false alarm', `${node.id} is out although its state was always right`);
    if (this.reached.size === 0 && settingOf(node, verificationSetting)?.includes('disputed'))
      throw new SimFailure('false alarm', 'equal states are disputed');
  }

  /** Returns null while a repair is due. Only checks after this index count. */
  outcome(nodes: readonly SimNode[], leader: SimNode | null, after: number): string | null {
    if (!leader?.core) return null;
    const last = parseVerification(settingOf(leader, verificationSetting), leader.disk.clusterId);
    const { members, voters } = leader.core.configuration;
    const all = nodes.filter(({ id }) => members.some((member) => member.id === id));
    if (all.some(({ parts }) => parts?.state.isWrong !== false)) return null;
    const { rotten } = this;
    if (rotten !== null)
      return rotten.disk.flipped && all.includes(rotten) ? null : 'filesReplaced';
    if (!all.some(isChanged)) return this.wasFound ? 'repaired' : 'lostByRestart';
    if (all.every(isChanged)) return 'copiedToAll';
    if (last === null || last.index <= after) return null;
    if (last.nodes.some(({ result }) => result !== 'disputed')) return null;
    const right = all.filter((node) => !isChanged(node));
    const independent = right.filter(
      ({ id, disk }) =>
        disk.trust.copiedIndex <= (last.nodes.find((each) => each.id === id)?.provenIndex ?? 0),
    );
    const isMajority = 2 * right.filter(({ id }) => voters.includes(id)).length > voters.length;
    if (!isMajority) return 'noRightMajority';
    return independent.length >= 2 ? null : 'disputed';
  }
}
