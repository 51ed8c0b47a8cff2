/** Chooses the password and the cluster secret, and keeps their file private. */
import { randomBytes } from 'node:crypto';
import { chmodSync, existsSync, readFileSync } from 'node:fs';
import type { Settings } from '../../settings/settings.js';
import { conflict } from './machine.js';
import type { MachinePaths } from './machine-paths.js';
import { checkSecrets, secretsIn, secretsText } from './node-files.js';
import type { NewFile } from './service.js';
import type { Secrets } from './token.js';

const mode = 0o600;

export function newSecrets(): Secrets {
  const generate = () => randomBytes(24).toString('hex');
  return { password: generate(), clusterSecret: generate() };
}

/** Returns the machine's secrets. Throws if they are unusable, or aren't the wanted ones. */
export function existingSecrets(
  settings: Settings,
  wanted: Partial<Secrets>,
  { secrets: file }: MachinePaths,
): Secrets {
  const secrets = secretsIn(settings);
  if (secrets.password === '' || secrets.clusterSecret === '') {
    throw conflict(`${file} doesn't set both TGCACHE_REQUIREPASS and TGCACHE_CLUSTER_SECRET`);
  }
  checkSecrets(secrets, file);
  if (secretsText({ ...secrets, ...wanted }) !== secretsText(secrets)) {
    throw conflict(`${file} has different secrets from the token`);
  }
  return secrets;
}

/** Keeps any other variables that the operator has put in the file. */
export function secretsFile(secrets: Secrets, { secrets: path }: MachinePaths): NewFile {
  const before = existsSync(path) ? readFileSync(path, 'utf8') : '';
  return { path, text: secretsText(secrets, before), mode };
}

/** A file that the operator has written by hand is usually readable by everyone. */
export function makeSecretsPrivate({ secrets: file }: MachinePaths): void {
  if (existsSync(file)) chmodSync(file, mode);
}
