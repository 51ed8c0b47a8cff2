/** Where the files of a machine's own node are. */
import path from 'node:path';

/** Tests set this variable to a directory that stands in for a machine's root directory. */
export const rootVariable = 'ROOT_FOR_TGCACHE';

export class MachinePaths {
  constructor(private readonly root: string = process.env[rootVariable] || '/') {}

  of(file: string): string {
    return path.join(this.root, file);
  }

  get configDir(): string {
    return this.of('/etc/tgcache');
  }

  get config(): string {
    return this.of('/etc/tgcache/node.yaml');
  }

  get secrets(): string {
    return this.of('/etc/tgcache/secrets');
  }

  get caCertificate(): string {
    return this.of('/etc/tgcache/ca.crt');
  }

  /** Doesn't exist if the operator has their own CA. */
  get caKey(): string {
    return this.of('/etc/tgcache/ca.key');
  }

  get certificate(): string {
    return this.of('/etc/tgcache/node.crt');
  }

  get key(): string {
    return this.of('/etc/tgcache/node.key');
  }

  /** Exists from setup's first change until the service has been started. */
  get unfinished(): string {
    return this.of('/etc/tgcache/setup-unfinished');
  }

  get unit(): string {
    return this.of('/etc/systemd/system/tgcache.service');
  }

  get data(): string {
    return this.of('/var/lib/tgcache');
  }

  get backups(): string {
    return this.of('/var/lib/tgcache-backups');
  }
}
