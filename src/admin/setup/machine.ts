/** What `setup` is asked to do, and everything outside its files that it works with. */
import type { HostPort } from '../../net/host-port.js';
import type { NodeConfig } from '../../settings/node-config.js';
import type { Login } from '../client/login.js';
import type { NodeStatus } from '../client/status.js';
import { CommandError } from '../command-error.js';
import type { Operator } from '../operator.js';
import type { Greeting } from '../restore/living-members.js';
import type { Network } from './identity.js';
import type { MachinePaths } from './machine-paths.js';
import type { RunProgram } from './service.js';
import type { Disk } from './sizes.js';
import type { SettingValues, Token } from './token.js';

export interface Machine {
  readonly paths: MachinePaths;
  readonly memoryBytes: number;
  readonly network: Network;
  readonly run: RunProgram;
  diskOf(dir: string): Promise<Disk>;
  isPortOpen(address: HostPort): Promise<boolean>;
  statusOf(addresses: readonly HostPort[], login: Login): Promise<NodeStatus[]>;
  /** Asks as the node that `config` describes. */
  greet(config: NodeConfig, peerAddresses: readonly string[]): Promise<Greeting[]>;
  /** Returns what a node would warn about. Throws TgError BAD_CONFIG if it wouldn't start. */
  certificateProblems(config: NodeConfig): Promise<string[]>;
  /** `from` is a file, or a directory with the backups of several shards. */
  checkBackup(from: string, shardName: string): Promise<CheckedBackup>;
}

export interface CheckedBackup {
  readonly file: string;
  readonly takenAtMs: number;
  readonly keyCount: number;
  acceptsPassword(password: string): boolean;
  /** True if the restored cluster would prefer its nodes' password to the backup's. */
  readonly takesConfiguredPassword: boolean;
}

export interface SetupOperator extends Pick<Operator, 'say' | 'print' | 'confirm'> {
  /** Explains why a password is needed, and returns it. Throws CommandError if it can't ask. */
  askPassword(why: string): Promise<string>;
}

/** The paths of the files from an operator's own CA. */
export interface CertificateFiles {
  readonly cacert: string;
  readonly cert: string;
  readonly key: string;
}

export interface SetupRequest {
  /** The members of a new cluster. */
  readonly hosts?: readonly string[] | undefined;
  readonly token?: Token | undefined;
  readonly address?: string | undefined;
  readonly memoryBytes?: number | undefined;
  /** Names to add to this machine's certificate. */
  readonly names?: readonly string[] | undefined;
  readonly isPlain?: boolean | undefined;
  readonly certificateFiles?: CertificateFiles | undefined;
  readonly settings?: SettingValues | undefined;
  /** The backup from which to found the cluster. */
  readonly restore?: string | undefined;
  readonly replacesSecrets?: boolean | undefined;
}

export interface SetupResult {
  readonly token: Token;
  /** False if the machine was already set up, and its node was left alone. */
  readonly hasStarted: boolean;
}

/** Refuses a request before anything has been changed. */
export function refusal(reason: string, exitCode: 1 | 2 = 2): CommandError {
  return new CommandError(`nothing was changed, because ${reason}`, exitCode);
}

/** Refuses a request that contradicts the machine's files. */
export function conflict(reason: string): CommandError {
  return refusal(`${reason}. To start over, see "Undo a setup" in docs/operate/production.md`);
}
