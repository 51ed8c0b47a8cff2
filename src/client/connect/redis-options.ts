/** Lists node-redis's options, and warns about the ones that have no effect in `connect()`. */
import type { redis } from '../node-redis.js';
import { warnOfOption } from '../warnings.js';

const usesServers = 'it connects to the nodes in servers';
const movesItself = 'it fails over to another node automatically';
const hasNearCache = 'use nearCache()';

const ignored = {
  clientSideCache: hasNearCache,
  disableOfflineQueue: 'commands wait for a node until commandOptions.timeout',
  emitInvalidate: hasNearCache,
  maintEndpointType: movesItself,
  maintNotifications: movesItself,
  maintRelaxedCommandTimeout: movesItself,
  maintRelaxedSocketTimeout: movesItself,
};
const ignoredOfSocket = {
  host: usesServers,
  port: usesServers,
  reconnectStrategy: 'it reconnects until the client is closed',
};

/** The options of node-redis. Later versions may have more. */
export const redisOptions = [
  ...Object.keys(ignored),
  'clientInfoTag',
  'commandOptions',
  'commandsQueueMaxLength',
  'credentialsProvider',
  'database',
  'disableClientInfo',
  'functions',
  'keyPrefix',
  'modules',
  'name',
  'password',
  'pingInterval',
  'readonly',
  'RESP',
  'scripts',
  'socket',
  'url',
  'username',
];

/** Warns of each option that has no effect, and returns the others. */
export function usedOptions({ url, ...options }: redis.RedisClientOptions) {
  if (url !== undefined) warnOf('the address in url', usesServers);
  if (options.commandOptions?.asap) warnOfAsap();
  const socket: Readonly<Record<string, unknown>> = { ...options.socket };
  for (const [name, why] of Object.entries(ignoredOfSocket)) {
    if (socket[name] !== undefined) warnOf(`socket.${name}`, why);
  }
  const used: Record<string, unknown> = options;
  for (const [name, why] of Object.entries(ignored)) {
    const isOff = used[name] === undefined || used[name] === false || used[name] === 'disabled';
    if (!isOff) warnOf(name, why);
    delete used[name];
  }
  return used as redis.RedisClientOptions;
}

export function warnOfAsap(): void {
  warnOf('asap', 'commands keep their order');
}

function warnOf(name: string, why: string): void {
  warnOfOption(`connect() ignores ${name}: ${why}`);
}
