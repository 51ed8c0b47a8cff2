/** Controls for lists that update themselves: a button to pause, and a line with the state. */
import { Icon } from './icon.js';

export function PauseButton({ isStopped, onClick }: { isStopped: boolean; onClick: () => void }) {
  return (
    <button class="btn" type="button" onClick={onClick}>
      <Icon name={isStopped ? 'go' : 'hold'} />
      {isStopped ? 'Resume' : 'Pause'} <kbd class="only-wide">Space</kbd>
    </button>
  );
}

export interface HoldLineProps {
  /** False if no node responds any more. Null before the first response. */
  readonly isLive: boolean | null;
  readonly isStopped: boolean;
  /** True if the list is paused by the button, or because the user is reading. */
  readonly isHeld: boolean;
  /** For example "3 newer changes". Null if there are none. */
  readonly newer: string | null;
  readonly onShow: () => void;
}

function stateOf({ isLive, isStopped, isHeld }: HoldLineProps): readonly [string, string] {
  if (isLive === null) return ['again', 'Connecting…'];
  if (!isLive) return ['again', 'Disconnected. Reconnecting…'];
  if (isStopped) return ['hold', 'Paused.'];
  return isHeld ? ['hold', 'Paused while you read.'] : ['go', 'Live updates.'];
}

/** The line always has the same height, so that the list does not move. */
export function PauseStatus(props: HoldLineProps) {
  const { isLive, isHeld, newer, onShow } = props;
  const [icon, text] = stateOf(props);
  return (
    <p class={isHeld || isLive === false ? 'newer' : 'newer live'}>
      <Icon name={icon} />
      <span>{text}</span>
      {newer !== null && (
        <button type="button" class="link" onClick={onShow}>
          Show {newer}
        </button>
      )}
    </p>
  );
}
