/**
 * Decides which queue and consumer group names a user may see, and encodes them for JSON and metric
 * labels. Nodes store these names as Latin-1 strings.
 */

import { utf8TextOf } from '../../../move/json/utf8-text.js';
import { ReadableKeys } from '../../../server/acl/readable-keys.js';
import type { Client } from '../../../server/clients/client.js';
import type { Server } from '../../../server/server.js';
import { decodePart, encodePart } from '../../http/percent.js';

const bytesOf = (name: string) => Buffer.from(name, 'latin1');

export const encodeName = (name: string) => encodePart(bytesOf(name));

/**
 * Returns a percent-encoded name as the value of a label. Only `%`, invisible characters, and the
 * high bytes of a name that is not UTF-8 stay encoded, so different names have different labels.
 */
export function labelOf(encoded: string): string {
  const bytes = decodePart(encoded);
  const text = utf8TextOf(bytes);
  if (text === null) return bytes.toString('latin1').replace(/[^ -$&-~]/g, encodeName);
  return text.replace(/[%\p{C}]/gu, (char) => encodePart(Buffer.from(char)));
}

/** What a client's user may learn about queues. */
export class QueueRights {
  private readonly keys: ReadableKeys;
  private readonly groups: ReadableKeys;
  private readonly isProvisional: boolean;

  constructor(client: Client, server: Pick<Server, 'table'>) {
    const { user, isProvisional } = client.session;
    this.isProvisional = isProvisional;
    this.keys = new ReadableKeys(user, server.table.named('type')!);
    this.groups = new ReadableKeys(user, server.table.named('xinfo|groups')!);
  }

  maySee(key: string): boolean {
    return !this.isProvisional && this.keys.has(bytesOf(key), 0, key.length);
  }

  maySeeGroups(key: string): boolean {
    return !this.isProvisional && this.groups.has(bytesOf(key), 0, key.length);
  }
}
