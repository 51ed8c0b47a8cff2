/** Reads and checks the nodes and clients for which an operator wants certificates. */

import { isIP } from 'node:net';
import type { Subject } from '../../certificates/authority.js';
import { normalHost } from '../../certificates/renewal.js';
import { listOf } from '../../settings/node-config.js';
import { CommandError } from '../command-error.js';
import { authorityName } from './certificate-files.js';

export function parseNode(text: string): Subject {
  const at = text.indexOf('=');
  const name = text.slice(0, Math.max(at, 0));
  const hosts = listOf(text.slice(at + 1)).map(normalHost);
  const wrong = hosts.find((host) => !isHost(host));
  if (at < 1 || wrong !== undefined) {
    const why = at < 1 || wrong === '' ? '' : `: '${wrong}' is neither a host name nor an address`;
    throw new CommandError(
      `NODE must be ID=HOST[,HOST...], such as n1=cache1.example.com,10.0.0.1, not '${text}'${why}`,
      2,
    );
  }
  checkName(name, 'a node id');
  return { kind: 'node', name, hosts };
}

export function parseClient(name: string): Subject {
  checkName(name, 'a client name');
  return { kind: 'client', name, hosts: [] };
}

/** Names are restricted because they are also used as file names. */
function checkName(name: string, what: string): void {
  if (/^[\w-][\w.-]{0,63}$/.test(name) && name !== authorityName) return;
  throw new CommandError(
    `${what} must be 1-64 characters from A-Z a-z 0-9 . _ -, and cannot be ${authorityName}`,
    2,
  );
}

/** Accepts IP addresses and host names, which may begin with `*.` for all names of a domain. */
function isHost(host: string): boolean {
  if (isIP(host) > 0) return true;
  return /^(\*\.)?[a-z0-9_]([\w-]*[a-z0-9_])?(\.[a-z0-9_]([\w-]*[a-z0-9_])?)*$/.test(host);
}
