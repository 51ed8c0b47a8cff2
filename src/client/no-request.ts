/**
 * An async context for work that outlives the application's current request. Timers, sockets and
 * promises retain the AsyncLocalStorage context in which they were created, so they would otherwise
 * keep that request's state and trace alive.
 */
import { AsyncResource } from 'node:async_hooks';

export const noRequest = new AsyncResource('tgcache', { requireManualDestroy: true });
// A destroyed resource can still run functions, and Jest doesn't report it as an open handle.
noRequest.emitDestroy();

// The library itself may be loaded during a request. Node.js has no API for an empty context, so
// this removes the inherited one from the properties in which Node.js 20 to 26 keep it.
for (const key of Object.getOwnPropertySymbols(noRequest)) {
  if (/^(kResourceStore|context_frame)$/.test(key.description ?? '')) {
    Reflect.set(noRequest, key, undefined);
  }
}
