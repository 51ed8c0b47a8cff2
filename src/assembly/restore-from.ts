/**
 * Reads the backup that the setting `restore-from` names, for a node that forms its cluster. A
 * marker next to the backup records that it was used. Otherwise, a forgotten setting would bring
 * the old data back whenever all data directories are lost.
 */
import { createReadStream, existsSync } from 'node:fs';
import path from 'node:path';
import { CommandError } from '../admin/command-error.js';
import { type ReadBackup, readBackup } from '../admin/restore/restore.js';
import type { CheckedBackup } from '../admin/setup/machine.js';
import { backupAt, isDirectory, partFor } from '../admin/shard-backup/backup-directory.js';
import { checkEntry } from '../admin/shard-backup/manifest.js';
import { TgError } from '../errors.js';
import { configuredPasswordSetting } from '../group/shared-values.js';
import { passwordIsShared } from '../server/acl/acl.js';
import { hashPassword } from '../server/acl/passwords.js';
import { passwordHashesIn, settingOf } from '../server/acl/user-settings.js';
import type { Settings } from '../settings/settings.js';
import { bytesOfSetting } from '../settings/settings-access.js';
import { readSealedFile, writeSealedFile } from '../storage/sealed-file.js';

type OnProgress = Parameters<typeof readBackup>[2];

/**
 * @throws TgError BAD_CONFIG rather than a storage error, since the node's own disk isn't at fault.
 */
export async function loadBackup(
  settings: Pick<Settings, 'get'>,
  onProgress?: OnProgress,
): Promise<ReadBackup & { readonly markUsed: () => Promise<void> }> {
  try {
    const from = backupAt(settings.get('restore-from'));
    const backup = await read(from, settings.get('shard-name'), onProgress);
    // The other nodes may have an older password, which must not replace the confirmed one.
    if (acceptsPassword(backup.machine, settings.get('requirepass'))) {
      backup.machine.removeSetting(configuredPasswordSetting);
    }
    return backup;
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    const advice = 'Nothing was restored. Fix this and restart the node';
    throw new TgError('BAD_CONFIG', `restore-from: ${reason}. ${advice}`, { cause });
  }
}

/** Reads a whole backup for `setup`. */
export async function checkBackup(from: string, shardName: string): Promise<CheckedBackup> {
  const { file, head, machine } = await read(backupAt(from), shardName, undefined);
  return {
    file,
    takenAtMs: head.takenAtMs,
    keyCount: machine.keyspace.size,
    acceptsPassword: (password) => acceptsPassword(machine, password),
    takesConfiguredPassword:
      machine.clusterSetting(configuredPasswordSetting) !== null && machine.shards.state === null,
  };
}

/** Returns false if the default user has other passwords in this state. */
function acceptsPassword(machine: ReadBackup['machine'], password: string): boolean {
  if (machine.clusterSetting(passwordIsShared) === null) return true;
  const hashes = passwordHashesIn(machine.clusterSetting(settingOf('default')) ?? '');
  return hashes.length === 0 || hashes.includes(hashPassword(bytesOfSetting(password)));
}

async function read(from: string, shardName: string, onProgress: OnProgress) {
  if (/^[a-z][a-z\d+.-]*:\/\//i.test(from)) {
    throw new CommandError('it must be a local path, not a URL, so download the backup first');
  }
  if (!existsSync(from)) {
    throw new CommandError(`${path.resolve(from)} does not exist, or this user can't access it`);
  }
  // A starting node has no --shard flag, so errors must only mention the setting.
  const shardFlag = undefined;
  const part = isDirectory(from) ? await partFor(from, shardFlag, shardName, 'shard-name') : null;
  const file = part === null ? from : path.join(from, part.entry.file);
  const stream = createReadStream(file, { highWaterMark: 1024 * 1024 });
  const backup = await readBackup(file, stream, onProgress).finally(() => stream.destroy());
  if (part !== null) checkEntry(part.entry, backup.head.index, backup.digest);
  const { state } = backup.machine.shards;
  const name = state?.shards.find(({ id }) => id === state.id)?.name ?? shardName;
  if (shardName !== '' && name !== shardName) {
    throw new CommandError(`${file} is a backup of shard ${name}, but shard-name is ${shardName}`);
  }
  // The marker holds the digest, so that it doesn't apply to a newer backup with the same name.
  const marker = `${file}.restored`;
  if ((await readSealedFile(marker))?.[0] === backup.digest) {
    throw new CommandError(
      `${file} has been restored before, so the setting may be left over. Remove the setting, ` +
        `point it at a newer backup, or delete ${marker} to restore this one again`,
    );
  }
  const markUsed = () => writeSealedFile(marker, [backup.digest], { sync: true });
  return { ...backup, file, markUsed };
}
