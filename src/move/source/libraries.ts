/**
 * Reads a server's function libraries as source code, because FUNCTION DUMP's format differs
 * between Redis and Valkey.
 */

import { parseInfo } from '../../admin/client/info.js';
import type { Reply } from '../../resp/reply.js';
import { fieldsOf, type SourceReader } from './source-reader.js';

/** Maps each library's name to its code. Both are latin1 strings, with one character per byte. */
export type Libraries = ReadonlyMap<string, string>;

export const listLibraries = ['FUNCTION', 'LIST', 'WITHCODE'];

/** Returns an error if the server has libraries, but does not show them. */
export async function librariesOf(server: Pick<SourceReader, 'ask'>): Promise<Libraries | Error> {
  const [list] = await server.ask(0, [listLibraries]);
  if (!(list instanceof Error)) return librariesIn(list!);
  // Redis before 7.0 and some managed services have no functions, so INFO counts no libraries.
  const [memory] = await server.ask(0, [['INFO', 'memory']]);
  if (memory instanceof Error) return list;
  return Number(parseInfo(String(memory)).get('number_of_libraries')) > 0 ? list : new Map();
}

export function librariesIn(list: Reply): Libraries {
  return new Map(
    (list as readonly Reply[]).map((library) => {
      const fields = fieldsOf(library);
      const text = (name: string) => (fields.get(name) as Buffer).toString('latin1');
      return [text('library_name'), text('library_code')];
    }),
  );
}
