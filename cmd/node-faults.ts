/**
 * Turns a node's fatal errors into messages that tell the operator why it stopped and what to do.
 */

import { CommandError } from '../src/admin/command-error.js';
import { quoted } from '../src/admin/own-command.js';
import {
  adviceForEntry,
  type DiskErrorKind,
  diskErrorKind,
  EntryError,
  isFailedAllocation,
  type TgError,
} from '../src/errors.js';
import type { NodeConfig } from '../src/settings/node-config.js';

/** Returns the error as one line that says what happened and what to do. */
export function commandErrorOf(error: TgError, config: NodeConfig): CommandError {
  const { id } = config;
  // Operators may paste the path into a command that deletes it, so it is quoted.
  const dataDir = quoted(config.dataDir);
  const say = (what: string) =>
    new CommandError(`node ${id} is stopping: ${oneLine(error.message)}. ${what}`, 3, {
      cause: error,
    });
  switch (error.code) {
    case 'CORRUPT':
      return say(afterDamage({ ...config, dataDir }));
    case 'STORAGE_FAILED':
      if (isFileInstead(error.cause)) {
        return new CommandError(`--data-dir: ${dataDir} is not a directory`, 2);
      }
      return say(`${adviceFor(diskErrorKind(error), dataDir)}, then start the node again.`);
    case 'UNKNOWN_FORMAT':
      // Damage can turn any known version into an unknown one.
      return say(
        'Another version wrote this: start that version on this node. If no other version ' +
          `has ever run here, the data is damaged. ${afterDamage({ ...config, dataDir })}`,
      );
    case 'INVARIANT':
      if (isFailedAllocation(error.cause))
        return say('The system ran out of memory: give the node more, then start it again.');
      if (error instanceof EntryError) {
        return say(
          `This is a bug: keep the log and ${dataDir} for the report. If the other nodes ` +
            'are still serving, replace this one. If they all stop at this entry, ' +
            `${adviceForEntry(error.index, dataDir)}.`,
        );
      }
      return say(`This is a bug: keep the log and ${dataDir} for the report, then start it again.`);
    case 'REMOVED':
      return new CommandError(
        `node ${id} is stopping: ${oneLine(error.message)}. To add it again, delete ` +
          `${dataDir} and start it with --join, or run 'tgcache-node member add' and start it ` +
          'with its existing data.',
      );
    // A restore or a recovery of this directory was interrupted.
    case 'UNFINISHED':
      return new CommandError(oneLine(error.message));
    case 'DIRECTORY_LOCKED':
      return new CommandError(`${oneLine(error.message)}: each node needs its own directory`);
    default:
      return new CommandError(oneLine(error.message), 2);
  }
}

/** Returns whether `mkdir` failed because a file exists at the path or at a parent of it. */
function isFileInstead(cause: unknown): boolean {
  const { code, syscall } = cause as NodeJS.ErrnoException;
  return syscall === 'mkdir' && (code === 'EEXIST' || code === 'ENOTDIR');
}

/** Returns advice for corrupt data, taking care never to suggest deleting the last copy. */
function afterDamage({ id, dataDir, initialCluster, join }: NodeConfig): string {
  const knowsOthers = join.length > 0 || initialCluster.some((member) => member.id !== id);
  if (!knowsOthers) {
    return (
      `Check the disk. Keep ${dataDir}: no other member is configured here, so it may be ` +
      'the only copy of the data. If this node belongs to a larger cluster, start it with a ' +
      'new --data-dir and --join.'
    );
  }
  return (
    "Check the disk. Run 'tgcache-node member list --connect HOST:PORT' against another " +
    `member. Only if it shows a leader, delete ${dataDir} and start again: the node rejoins ` +
    'as a learner and receives all data. Otherwise keep it: it may be the last copy.'
  );
}

/**
 * Returns advice for a disk error. The data may be intact, so the advice never involves deleting
 * it.
 */
function adviceFor(errorKind: DiskErrorKind | null, dataDir: string): string {
  switch (errorKind) {
    case 'full':
      return (
        `The data is intact, but no space is left for ${dataDir}: free some space. If df shows ` +
        'free space, check the inodes (df -i) and any quota'
      );
    case 'read-only':
      return (
        `Remount the disk that holds ${dataDir} as writable; the system log may say why ` +
        'it is read-only'
      );
    case 'no-rights':
      return `Make the user that runs the node the owner of ${dataDir} and its contents`;
    case 'no-files':
      return 'Raise the open file limit (ulimit -n)';
    case 'no-locks':
      return (
        `The file system that holds ${dataDir} does not support file locks: enable them, ` +
        'or use a local disk'
      );
    case 'device':
      return (
        `The disk that holds ${dataDir} is failing: check the system log, and repair or ` +
        'replace the disk'
      );
    case null:
      return `Check the disk that holds ${dataDir}`;
  }
}

function oneLine(text: string): string {
  return text.replace(/\s*\n\s*/g, ' ').replace(/\.$/, '');
}
