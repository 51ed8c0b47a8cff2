/** Decides whether this machine may found a cluster, and leaves its node a permit or a backup. */
import * as fs from 'node:fs';
import type { NodeConfig } from '../../settings/node-config.js';
import { replaceFile } from '../../settings/replace-file.js';
import { syncDirectory } from '../../storage/files.js';
import {
  deleteFoundingFiles,
  foundingBackupFile,
  isFoundingFile,
  permitFile,
} from '../../storage/founding-files.js';
import { type CheckedBackup, type Machine, refusal, type SetupOperator } from './machine.js';
import { peerOf } from './node-files.js';
import { isInCluster, type RunningMember } from './running-members.js';
import type { Service } from './service.js';

export interface Founding {
  /** Null for an empty cluster. */
  readonly backupFile: string | null;
}

export function hasData(dir: string): boolean {
  const isData = (name: string) => name !== 'lost+found' && !isFoundingFile(name);
  return fs.existsSync(dir) && fs.readdirSync(dir).some(isData);
}

export interface FoundingRequest {
  readonly config: NodeConfig;
  /** The running machines of the new cluster. */
  readonly members: readonly RunningMember[];
  /** The machines of the cluster that it replaces, if there is one. */
  readonly formerHosts: readonly string[];
  readonly password: string;
  readonly restore: string | undefined;
}

/** Returns the password that the new cluster will have. Throws CommandError. */
export async function approveFounding(
  machine: Machine,
  operator: SetupOperator,
  { config, members, formerHosts, password, restore }: FoundingRequest,
): Promise<Founding & { readonly password: string }> {
  // A former address may belong to an unrelated node by now, which refuses the greeting.
  const greetings = await machine.greet(config, formerHosts.map(peerOf));
  const former = greetings.flatMap((hello, at) =>
    hello === null || typeof hello === 'string' ? [] : [{ host: formerHosts[at]!, hello }],
  );
  const living = [...members, ...former].find(({ hello }) => isInCluster(hello));
  if (living !== undefined) {
    throw refusal(
      `the node on ${living.host} still belongs to a cluster. To join that cluster, use only ` +
        '--token. To replace it, first stop its nodes and empty their data directories',
    );
  }
  const shardName = config.settings.get('shard-name');
  const backup = restore === undefined ? null : await machine.checkBackup(restore, shardName);
  const chosen = backup === null ? password : await passwordFor(backup, password, operator);
  if (backup !== null || formerHosts.length > 0) await operator.confirm(question(backup));
  return { backupFile: backup?.file ?? null, password: chosen };
}

function question(backup: CheckedBackup | null): string {
  const what =
    backup === null
      ? 'an empty cluster'
      : `a cluster with the ${backup.keyCount} keys of the backup from ` +
        new Date(backup.takenAtMs).toISOString();
  return (
    `This creates ${what}.\nAre all nodes and spares of the old cluster gone for good? If any ` +
    'are still running, applications could use two clusters with different data.'
  );
}

async function passwordFor(backup: CheckedBackup, known: string, operator: SetupOperator) {
  if (backup.acceptsPassword(known)) return known;
  const why = "The backup has a different password from the token's.";
  const password = await operator.askPassword(why);
  if (backup.acceptsPassword(password)) return password;
  if (!backup.takesConfiguredPassword) {
    throw refusal(
      "that isn't the backup's password, which the restored cluster keeps. Enter the password " +
        'from the time of the backup, and change it afterward',
    );
  }
  // The password may have been changed after the backup.
  if (password !== known) {
    await operator.confirm("That isn't the backup's password either, so it will replace that one.");
  }
  return password;
}

/** Also removes what an interrupted run may have left. With null, the node can only join. */
export async function leaveFoundingFiles(
  founding: Founding | null,
  dataDir: string,
  service: Service,
): Promise<void> {
  if (founding === null) return deleteFoundingFiles(dataDir);
  fs.mkdirSync(dataDir, { recursive: true, mode: 0o700 });
  if (founding.backupFile === null) {
    await deleteFoundingFiles(dataDir);
    return replaceFile(permitFile(dataDir), 'This node may found an empty cluster.\n', 0o644);
  }
  fs.rmSync(permitFile(dataDir), { force: true });
  const file = foundingBackupFile(dataDir);
  const copy = `${file}.new`;
  const source = fs.createReadStream(founding.backupFile);
  await fs.promises.writeFile(copy, source, { mode: 0o600, flush: true });
  await service.handOver(copy);
  fs.renameSync(copy, file);
  await syncDirectory(dataDir);
}
