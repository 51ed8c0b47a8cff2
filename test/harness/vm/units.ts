/** Runs several nodes under systemd in one guest, where they can use its recorded disks. */

import { readFileSync } from 'node:fs';
import { root } from '../deployment/sandbox.js';
import type { Guest } from './guest.js';
import { guestAddresses } from './images.js';
import type { Server } from './ledger.js';

const example = (name: string) => readFileSync(`${root}/examples/systemd/${name}`, 'utf8');

/** Replaces the example's password or secret in a line, since nodes refuse those. */
const withOwnSecrets = (text: string) => text.replaceAll('=change-this-', '=our-very-own-');
/** A command that does the same to the installed file. */
export const editSecrets = "sed -i 's/=change-this-/=our-very-own-/' /etc/tgcache/secrets";

export class Unit {
  /** The first node has the example's own names, and the others add their number. */
  readonly name: string;
  readonly config: string;
  readonly dataDir: string;
  readonly server: Server;

  constructor(readonly number: 1 | 2 | 3 | 4) {
    const suffix = number === 1 ? '' : number;
    this.name = `tgcache${suffix}`;
    this.config = `/etc/tgcache/node${suffix}.yaml`;
    this.dataDir = `/var/lib/${this.name}`;
    const password = /REQUIREPASS=(.*)/.exec(withOwnSecrets(example('secrets')))![1]!;
    this.server = { host: guestAddresses[number - 1]!, port: 7001, password };
  }

  /** Installs a copy of the example's unit in which only the paths differ. */
  installService(guest: Guest): Promise<void> {
    const text = example('tgcache.service')
      .replace('/etc/tgcache/node.yaml', this.config)
      .replace(/^StateDirectory=.*/m, (line) => line.replaceAll('tgcache', this.name));
    return guest.write(`/etc/systemd/system/${this.name}.service`, text);
  }

  /** Adapts the example's node.yaml, without its regular backups, and applies these settings. */
  configure(guest: Guest, settings: Readonly<Record<string, string>> = {}): Promise<void> {
    let text = example('node.yaml').replaceAll('-listen: 10.0.0.1', `-listen: ${this.server.host}`);
    text = text.replace(/^backup-.*\n/gm, '');
    const own = { id: `n${this.number}`, 'data-dir': this.dataDir, 'memory-limit': '1gb' };
    for (const [name, value] of Object.entries({ ...own, ...settings })) {
      text = `${text.replace(new RegExp(`^${name}:.*\n`, 'm'), '')}${name}: ${value}\n`;
    }
    return guest.write(this.config, text);
  }

  /** Adds these lines to the unit's [Service] section. */
  extend(guest: Guest, ...lines: string[]): Promise<void> {
    const file = `/etc/systemd/system/${this.name}.service.d/test.conf`;
    return guest.write(file, ['[Service]', ...lines, ''].join('\n'));
  }
}

export const clusterUnits = [new Unit(1), new Unit(2), new Unit(3)] as const;
