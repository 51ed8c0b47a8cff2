/**
 * Imports keys from a file: an export, a file of Redis or Valkey, or what people save as JSON or
 * CSV. Each key is set as soon as it arrives.
 */

import { FileError } from '../../../move/file-error.js';
import { importFile } from '../../../move/files/import-file.js';
import { KeySender } from '../../../move/files/key-sender.js';
import { commandOf } from '../../../resp/words.js';
import { type Exchange, sendJson } from '../exchange.js';
import { RoutedCommands } from '../forwarding/commands.js';
import { HttpError } from '../http-error.js';
import type { Route } from '../route.js';
import type { Imported } from '../shapes/imported.js';
import { databaseParameter, leaderErrors, select } from './keys.js';

const keysAtOnce = 100;

/** Adds to the error how many keys were set before the rest of the file was refused. */
async function cutShort(error: HttpError | FileError, sender: KeySender): Promise<HttpError> {
  const { set, notKnown } = await sender.end();
  const unknown = notKnown === 0 ? '' : `, and ${notKnown} more may have been`;
  const { status, headers } = error instanceof HttpError ? error : new HttpError(400, '');
  const text = `${error.message}; ${set || 'no'} keys were set before${unknown}`;
  return new HttpError(status, text, headers);
}

async function importKeys(exchange: Exchange): Promise<void> {
  const { bodies, caller, query, response, server } = exchange;
  await select(exchange);
  const { database } = caller.client;
  // The number of bytes that the importer has allocated for buffers.
  let held = 0;
  const onGrow = (bytes: number) => {
    held += bytes;
  };
  const routed = new RoutedCommands(exchange);
  const sender = new KeySender((command) => routed.ask(commandOf(...command)), {
    keepsKnown: !query.flag('replace'),
    keysAtOnce,
  });
  try {
    // The file is streamed, so the request only needs memory for the importer's buffers, and never
    // more than has arrived.
    const parts = bodies.parts(exchange, (received) => Math.min(held, received));
    await importFile(parts, sender, {
      valueBytesMax: server.live.bulkBytesMax,
      onGrow,
      databaseOf: (found) => found || database,
      isWanted: () => true,
      takesFunctions: true,
      nowMs: () => server.clock.wallMs(),
    });
    sendJson(response, 200, (await sender.end()) satisfies Imported);
  } catch (error) {
    const isOfFile = error instanceof HttpError || error instanceof FileError;
    throw isOfFile ? await cutShort(error, sender) : error;
  }
}

export const importRoutes: readonly Route[] = [
  {
    method: 'POST',
    path: '/v1/import',
    operation: 'importKeys',
    gives: { shape: 'Imported' },
    about:
      'Sets the keys of a file: an export, JSON objects on lines or in an array, CSV whose first ' +
      'line names the columns key, value and ttlMs, or an RDB file of Redis or Valkey. Each key ' +
      'is set as soon as it arrives, and an error in one does not affect the others. Keys of an ' +
      'RDB file keep their database, and those of database 0 go to `db`.',
    access: 'user',
    rights: ['set'],
    parameters: [
      {
        name: 'replace',
        type: 'boolean',
        about: 'Replaces keys that exist already. Without it they are kept.',
      },
      databaseParameter,
    ],
    body: { type: 'application/x-ndjson' },
    answers: {
      200: 'The number of keys that were set, kept and refused, and why lines were refused.',
      408: 'The body stopped arriving. `error` contains how many keys were set before.',
      ...leaderErrors,
    },
    handle: importKeys,
  },
];
