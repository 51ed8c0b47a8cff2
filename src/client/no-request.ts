/**
 * A context for what outlives a request. Timers, sockets and promises keep the AsyncLocalStorage
 * contexts in which they were created, and with them the state and the trace of that request.
 */
import { AsyncResource } from 'node:async_hooks';

export const noRequest = new AsyncResource('tgcache');
