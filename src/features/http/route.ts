/** The type of a route: what the table (routes.ts) and the OpenAPI document say about a path. */
import type { Exchange } from './exchange.js';

export type Method = 'GET' | 'PUT' | 'POST' | 'DELETE';

export interface Parameter {
  readonly name: string;
  readonly about: string;
  readonly type: 'string' | 'integer' | 'boolean';
  /** The bounds of an integer. The lower one is 0 by default. */
  readonly least?: number;
  readonly most?: number;
  /** The only values that are allowed. */
  readonly values?: readonly string[];
  /** Returns the error for an invalid text, or null. */
  readonly fault?: (text: string) => string | null;
}

/** Describes the parameter with the maximum length of a list. */
export function countParameter(what: string, most: number, byDefault: number): Parameter {
  const about = `Maximum number of ${what}, up to ${most}. The default is ${byDefault}.`;
  return { name: 'count', type: 'integer', least: 1, most, about };
}

/** A JSON Schema. */
export type Schema = Readonly<Record<string, unknown>>;

export interface Body {
  /** The media type that clients should send. The node does not check `Content-Type`. */
  readonly type: string;
  /** The schema of a JSON body. If absent, any JSON is accepted. */
  readonly schema?: Schema;
  readonly isOptional?: true;
}

export interface Route<Parts = unknown> {
  readonly method: Method;
  /** `{name}` matches one segment of a path, and `{name...}` at the end matches the rest of it. */
  readonly path: string;
  /** The unique name for generated clients (OpenAPI: operationId). It never changes. */
  readonly operation: string;
  readonly about: string;
  /** `anyone` also admits requests without a login. */
  readonly access: 'anyone' | 'user';
  /**
   * Full names of commands, such as `client|list`. The handler runs only if the user may run all of
   * them. For a command that takes keys, permission for some keys is enough.
   */
  readonly rights?: readonly string[];
  /** Probes and scrapers may use the route without the client port's TLS (required-tls.ts). */
  readonly isForMonitoring?: true;
  /** Requires a token even when there is no password, so that other sites can't forge requests. */
  readonly wantsToken?: true;
  /**
   * Admits a provisional login. Such a user may have been revoked, so the route must do no more
   * than show the nodes' health, or run Redis commands, which check the user again. It may only
   * change something on another node if that node first confirms the login (confirm-login.ts).
   */
  readonly allowsProvisional?: true;
  /**
   * The handler first runs a Redis read or subscription, which waits for the login's confirmation
   * unless the operator has enabled local reads. So a provisional login may use the route on a node
   * that only lacks a leader.
   */
  readonly beginsWithRead?: true;
  /**
   * The response only contains the results of Redis commands. The route needn't reject a
   * provisional login, because each command is checked against the current users when it runs.
   */
  readonly onlyCommands?: true;
  /**
   * The request has its own client instead of that of the connection. It is closed with the
   * request.
   */
  readonly hasOwnClient?: true;
  /**
   * The parameters of the path and of the query. Others are refused before the handler runs. If
   * absent, the query is not checked.
   */
  readonly parameters?: readonly Parameter[];
  /** Headers that change the result, except those for authentication. */
  readonly headers?: readonly Parameter[];
  readonly body?: Body;
  /**
   * The content of a successful response: JSON of a type in shapes/, another media type, or both.
   * Errors with the status `alsoFor` use that media type too, and all other errors are JSON.
   */
  readonly gives?: {
    readonly type?: string;
    readonly shape?: string;
    readonly alsoFor?: number;
    readonly headers?: readonly Parameter[];
  };
  /** The meaning of each status. A description of 403 is added for routes that have `rights`. */
  readonly answers: Readonly<Record<number, string>>;
  handle(exchange: Exchange<Parts>): Promise<void> | void;
}

export const shardParameter: Parameter = {
  name: 'shard',
  type: 'string',
  about:
    'The name of the shard that answers, if shards share their users. The default is that of ' +
    'the node. Commands with keys always go to their owner.',
};

/**
 * Returns whether the route covers one shard, which the parameter `shard` can choose. Imports and
 * routes for a single key don't, because each key goes to the shard that owns it.
 */
export function takesShard({ path, access }: Route): boolean {
  if (access !== 'user' || path.includes('{key}') || path === '/v1/import') return false;
  return path.startsWith('/v1/') || ['/', '/pipeline', '/multi-exec'].includes(path);
}

/**
 * The paths that are served while the node is still loading its data. They reveal no more than INFO
 * and CLUSTER NODES, which also work during that time.
 */
const pathsWhileLoading = ['/metrics', '/v1/cluster', '/closest/{lat}/{lon}', '/v1/me'];

/**
 * Returns whether the route must wait until a starting node has loaded its ACL users. Routes that
 * only run commands needn't, because each command waits by itself if it has to.
 */
export function needsUsers({ path, onlyCommands }: Route): boolean {
  return onlyCommands !== true && !pathsWhileLoading.includes(path);
}

/** Returns the names in braces in the path. */
export function namesInPath({ path }: Route): readonly string[] {
  return [...path.matchAll(/\{([^}.]+)[^}]*\}/g)].map(([, name]) => name!);
}

/** Returns the parameters of the query, or null if the query is not checked. */
export function queryParametersOf(route: Route): readonly Parameter[] | null {
  const named = namesInPath(route);
  return route.parameters?.filter(({ name }) => !named.includes(name)) ?? null;
}
