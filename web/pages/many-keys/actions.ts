/** The bulk actions, with their texts. */
import type { Job, JobAction } from '../../../src/features/inspection/shapes/jobs.js';
import { keyText } from '../../data/bytes.js';
import { about } from '../../data/format.js';
import type { Rights } from '../../data/session.js';

export type Action = JobAction | 'export' | 'import';

export interface ShardJob extends Job {
  /** Null if the node only answers for its own cluster. */
  readonly shard: string | null;
}

interface Words {
  readonly offer: string;
  readonly title: string;
  readonly icon: string;
  /** Label of the button, before the number of keys. */
  readonly verb: string;
  /** Participle, as in "2 of 3 keys deleted". */
  readonly done: string;
  /** Commands for which the user must have permission. */
  readonly needs: readonly string[];
}

const transaction = ['scan', 'multi', 'exec'] as const;

export const actions: Readonly<Record<Action, Words>> = {
  delete: {
    offer: 'Delete',
    title: 'Delete keys',
    icon: 'delete',
    verb: 'Delete',
    done: 'deleted',
    needs: [...transaction, 'del'],
  },
  expire: {
    offer: 'Set TTL',
    title: 'Set TTL',
    icon: 'time',
    verb: 'Set TTL on',
    done: 'changed',
    needs: [...transaction, 'pexpire'],
  },
  persist: {
    offer: 'Remove TTL',
    title: 'Remove TTL',
    icon: 'clock',
    verb: 'Remove TTL from',
    done: 'changed',
    needs: [...transaction, 'persist'],
  },
  export: {
    offer: 'Export',
    title: 'Export keys',
    icon: 'down',
    verb: 'Export',
    done: 'exported',
    needs: ['scan', 'get'],
  },
  import: {
    offer: 'Import a file',
    title: 'Import keys',
    icon: 'up',
    verb: 'Import',
    done: 'imported',
    needs: ['set'],
  },
};

export function offeredActions({ may, mayChange }: Rights): readonly Action[] {
  return (Object.keys(actions) as Action[]).filter((action) =>
    actions[action].needs.every(action === 'export' ? may : mayChange),
  );
}

/** Describes a running job. The pattern follows this text. */
export function doingText({ action, ttlMs }: Job): string {
  if (action === 'delete') return 'Deleting';
  return action === 'persist' ? 'Removing TTL from' : `Setting a TTL of ${about(ttlMs ?? 0)} on`;
}

/** Describes a job that has ended. This text follows the pattern. */
export function didText({ action, ttlMs }: Job): string {
  if (action === 'delete') return 'deleted';
  return action === 'persist' ? 'TTL removed' : `TTL set to ${about(ttlMs ?? 0)}`;
}

/** Describes the keys that were changed. */
export function donePart({ action }: Job): string {
  if (action === 'delete') return 'deleted';
  return action === 'persist' ? 'TTL removed' : 'TTL set';
}

export const patternText = ({ match }: Job) => keyText(match);

export const hasEnded = ({ state }: Job) => ['done', 'stopped', 'failed'].includes(state);

/** Returns the number of keys that the job has not reached. */
export const leftOf = ({ keys, done, already, notKnown }: Job) =>
  Math.max(0, keys - done - already - notKnown);
