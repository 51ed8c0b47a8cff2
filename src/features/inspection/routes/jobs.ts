/**
 * The routes for bulk jobs, which change many keys at once. A client first counts the matching
 * keys, and then starts a job (see jobs/). The job runs on one node, and continues even if the
 * client disconnects.
 */

import { commandOf, commandOfAll } from '../../../resp/words.js';
import { collect } from '../../http/all-nodes.js';
import { Caller } from '../../http/caller.js';
import { type Exchange, parseJsonObject, sendJson, sendNoContent } from '../../http/exchange.js';
import { ownLabel, refuseForeign, withoutLabel } from '../../http/forwarding/positions.js';
import { busy, errorOfReply, HttpError } from '../../http/http-error.js';
import { decodePart, encodePart } from '../../http/percent.js';
import { checkRight } from '../../http/request-checks.js';
import type { Route, Schema } from '../../http/route.js';
import { databaseParameter, leaderErrors, select } from '../../http/routes/keys.js';
import type { JobReport, Jobs as RunningJobs } from '../jobs/jobs.js';
import { commandOf as commandOfAction, type JobAction, type Worker } from '../jobs/key-changes.js';
import { changesAt, momentNow } from '../jobs/moment.js';
import type { KeyScanScheduler } from '../key-scans/key-scans.js';
import { KeyStats } from '../key-scans/key-stats.js';
import type { Job, Jobs, KeyCount } from '../shapes/jobs.js';
import { undumpable } from './key-export.js';
import { catchUp, neededForScan, runKeyScan } from './key-pages.js';

interface Parts {
  readonly keyScans: KeyScanScheduler;
  readonly jobs: RunningJobs;
}

/** Returns the bytes with which each key that matches the pattern begins. */
function literalPrefix(pattern: Buffer): Buffer {
  const [literal] = /^(?:[^*?[\\]|\\.)*/s.exec(pattern.toString('latin1'))!;
  return Buffer.from(literal.replace(/\\(.)/gs, '$1'), 'latin1');
}

/**
 * Rejects guarded fills in progress for matching keys. Returns null, or the reason why this user
 * can't. It throws after errors that would stop the rest of the request too.
 */
async function fence({ caller }: Exchange, pattern: Buffer): Promise<string | null> {
  const reply = await caller.ask(commandOf('TGCACHE', 'FENCE', literalPrefix(pattern)));
  if (!(reply instanceof Error)) return null;
  const error = errorOfReply(reply);
  // Even if the fence may have been set, the request itself has done nothing yet.
  if (error.status === 504) throw busy('the leader was lost');
  if ([401, 500, 503].includes(error.status)) throw error;
  return reply.message;
}

async function countKeys(exchange: Exchange<Parts>): Promise<void> {
  const { query, response, server } = exchange;
  await select(exchange);
  const pattern = query.bytes('match') ?? Buffer.alloc(0);
  const fenced = query.flag('fence') ? { whyNotFenced: await fence(exchange, pattern) } : {};
  const figures = new KeyStats(server.random);
  // The count also says how many of the keys this user couldn't export.
  const isLeftOut = undumpable(exchange);
  let [until, notExportable]: [string | null, number] = [null, 0];
  const counted = await runKeyScan(exchange, (keyspace, record) => {
    // Keys that are set after counting has begun may be counted, but a job that is given the token
    // leaves them alone.
    until ??= momentNow(keyspace);
    figures.add(keyspace, record);
    if (isLeftOut(keyspace, record)) notExportable++;
  });
  if (counted === null) return;
  const { keys, bytes, soonGone, usedMost, samples } = figures;
  const count: KeyCount = {
    keys,
    bytes,
    soonGone,
    usedMost,
    notExportable,
    ...fenced,
    until: (until ?? momentNow(server.group.keyspace())) + ownLabel(exchange),
    samples: samples.map(encodePart),
  };
  sendJson(response, 200, count);
}

const actions: readonly JobAction[] = ['delete', 'expire', 'persist'];

/** Decodes a pattern as people type it. Only the percent sign must be escaped. */
function patternIn(match: unknown): Buffer {
  if (typeof match === 'string' && match !== '') {
    return decodePart(Buffer.from(match).toString('latin1'));
  }
  throw new HttpError(400, "match must be a pattern as in KEYS; '*' means all keys");
}

const isWhole = (value: unknown, least: number): value is number =>
  Number.isSafeInteger(value) && Number(value) >= least;

/** Parses and checks the body. `until` stays a string. */
async function orderIn(exchange: Exchange) {
  const body = await parseJsonObject(exchange);
  const { action: given, db = 0, match, type = null, ttlMs = null, until, ...rest } = body;
  const { fence: isFenced = given === 'delete', ...others } = rest;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) throw new HttpError(400, `unknown field '${unknown}' in the body`);
  const action = actions.find((each) => each === given);
  if (action === undefined) throw new HttpError(400, `action must be one of ${actions.join(', ')}`);
  if (!isWhole(db, 0)) throw new HttpError(400, 'db must be the number of a database');
  if (type !== null && typeof type !== 'string') throw new HttpError(400, 'type must be a string');
  if (until !== undefined && typeof until !== 'string') {
    throw new HttpError(400, 'until must be a string from /v1/key-count');
  }
  if (typeof isFenced !== 'boolean') throw new HttpError(400, 'fence must be true or false');
  const ttl = isWhole(ttlMs, 1) ? ttlMs : null;
  if (ttl === null ? action === 'expire' || ttlMs !== null : action !== 'expire') {
    throw new HttpError(
      400,
      'ttlMs must be a whole number from 1 on; expire needs it, other actions do not allow it',
    );
  }
  return { action, database: db, match: patternIn(match), type, ttlMs: ttl, until, isFenced };
}

/**
 * The job checks and changes each key in a transaction, so users without these commands cannot run
 * jobs.
 */
const needed = ['multi', 'exec'];

async function beginJob(exchange: Exchange<Parts>): Promise<void> {
  const { caller, response, server, parts } = exchange;
  const { until, isFenced, ...order } = await orderIn(exchange);
  // The job's scan skips keys on which the user may not run TYPE, so that is required too.
  await checkRight(exchange, commandOfAction[order.action]);
  await checkRight(exchange, 'type');
  // Everything that was counted at another node must be applied here too.
  await catchUp(caller);
  refuseForeign(exchange, until ?? null, 409);
  // The fence comes first, so that the job finds every fill that got in before it.
  const fenced = isFenced ? { whyNotFenced: await fence(exchange, order.match) } : {};
  const keyspace = server.group.keyspace();
  const changes = changesAt(withoutLabel(until ?? momentNow(keyspace)), keyspace);
  if (changes === null) throw new HttpError(409, 'the count is too old: count again');
  if (parts.jobs.isFull) throw busy('this node is running too many jobs');
  const worker = workerFor(exchange);
  const selected = await worker.ask('SELECT', String(order.database));
  if (selected instanceof Error) {
    worker.client.close();
    throw errorOfReply(selected);
  }
  const report = parts.jobs.begin({ ...order, until: changes }, worker);
  const job: Job = { ...shapeOf(server.nodeId, report), ...fenced };
  sendJson(response, 201, job);
}

/**
 * Creates a separate client for the job, because the client of the request is closed with its
 * connection.
 */
function workerFor({ caller, request, server }: Exchange): Worker {
  const refusal = server.connections.refusal(undefined);
  if (refusal !== null) throw busy(refusal);
  const { remoteAddress, remotePort, localAddress, localPort } = request.socket;
  const jobCaller = new Caller(server, { remoteAddress, remotePort, localAddress, localPort });
  const { login, isConfirmed } = caller.client.session;
  server.acl.letIn(jobCaller.client, login, isConfirmed);
  jobCaller.client.session.name = 'job';
  return { client: jobCaller.client, ask: (...words) => jobCaller.ask(commandOfAll(words)) };
}

function shapeOf(node: string, { match, ...report }: JobReport): Job {
  return { node, match: encodePart(Buffer.from(match, 'latin1')), ...report };
}

const texts = ['id', 'user', 'match', 'action', 'state'] as const;
/** The fields of a job that count keys. */
const changed = ['done', 'already', 'spared', 'refused', 'notKnown'] as const;
const numbers = ['db', 'startedAt', 'tookMs', 'keys', ...changed] as const;

function isReport(value: unknown): value is JobReport {
  const report = Object(value) as Readonly<Record<string, unknown>>;
  return (
    texts.every((name) => typeof report[name] === 'string') &&
    numbers.every((name) => typeof report[name] === 'number')
  );
}

function isOwn({ caller }: Exchange, { user }: JobReport): boolean {
  return user === Buffer.from(caller.client.user.name, 'latin1').toString();
}

/**
 * Users see their own jobs. To see another user's job, they need permission for CLIENT LIST, and
 * for reading a key whose name is the job's pattern taken literally, such as `session:*`.
 */
function maySee(exchange: Exchange, report: JobReport): boolean {
  if (isOwn(exchange, report)) return true;
  const { caller, server } = exchange;
  const { user } = caller.client;
  if (user.check(server.table.named('client|list')!, commandOf('CLIENT', 'LIST'))) return false;
  const pattern = commandOf(Buffer.from(report.match, 'latin1'));
  return user.mayRead(server.table.named('type')!, pattern);
}

const reportsIn = (answer: unknown) => (Array.isArray(answer) ? answer.filter(isReport) : null);

async function listJobs(exchange: Exchange): Promise<void> {
  const { response, server } = exchange;
  const { byNode, silent } = await collect(server, 'jobs', null, reportsIn);
  const jobs = [...byNode].flatMap(([node, reports]) =>
    reports.filter((each) => maySee(exchange, each)).map((each) => shapeOf(node, each)),
  );
  const shape: Jobs = { jobs: jobs.sort((a, b) => b.startedAt - a.startedAt), silent };
  sendJson(response, 200, shape);
}

async function stopJob(exchange: Exchange): Promise<void> {
  const { named, response, server } = exchange;
  const id = String(named.id);
  const node = id.slice(0, id.lastIndexOf('-'));
  const noSuchJob = () => new HttpError(404, 'no such job, or it has ended');
  if (!server.group.nodes().some((each) => each.id === node)) throw noSuchJob();
  const reports = reportsIn(await server.clusterRpc.call(node, 'jobs', null));
  if (reports === null) throw busy(`${node} does not answer`);
  const report = reports.find((each) => each.id === id);
  if (report === undefined || !maySee(exchange, report)) throw noSuchJob();
  if (!isOwn(exchange, report)) await checkRight(exchange, 'client|kill');
  const isStopped = await server.clusterRpc.call(node, 'stop-job', id);
  if (isStopped === false) throw noSuchJob();
  if (isStopped !== true)
    throw new HttpError(504, `${node} did not answer: the job may or may not continue`);
  sendNoContent(response);
}

const order: Schema = {
  type: 'object',
  properties: {
    action: { type: 'string', enum: actions },
    match: { type: 'string', description: 'A pattern as in KEYS, with % written as %25.' },
    type: { type: 'string', description: 'Only values of this type.' },
    db: { type: 'integer', minimum: 0, default: 0 },
    ttlMs: { type: 'integer', minimum: 1, description: 'The new TTL in ms, for `expire`.' },
    until: {
      type: 'string',
      description: 'The value from a count. Keys that were set or changed later are left alone.',
    },
    fence: {
      type: 'boolean',
      description:
        'Whether to stop guarded fills under the literal prefix of `match` first. This is the ' +
        'default for `delete`.',
    },
  },
  required: ['action', 'match'],
  additionalProperties: false,
};

export const jobRoutes: readonly Route<Parts>[] = [
  {
    method: 'GET',
    path: '/v1/key-count',
    operation: 'countKeys',
    gives: { shape: 'KeyCount' },
    about:
      'Counts the keys that match and describes them, before a job changes them all. `until` ' +
      'names this moment: a job with this value leaves keys alone that are set later.',
    access: 'user',
    rights: neededForScan,
    parameters: [
      { name: 'match', type: 'string', about: 'Only keys that match this pattern, as in KEYS.' },
      { name: 'type', type: 'string', about: 'Only values of this type.' },
      {
        name: 'fence',
        type: 'boolean',
        about: 'First stops guarded fills under the literal prefix of `match`, for a deletion.',
      },
      databaseParameter,
    ],
    answers: { 200: 'The count.', ...leaderErrors },
    handle: countKeys,
  },
  {
    method: 'GET',
    path: '/v1/jobs',
    operation: 'listJobs',
    gives: { shape: 'Jobs' },
    about: 'The jobs of all nodes: running ones and the last ones that have ended.',
    access: 'user',
    rights: needed,
    parameters: [],
    answers: { 200: 'The jobs. `silent` names members that did not answer.' },
    handle: listJobs,
  },
  {
    method: 'POST',
    path: '/v1/jobs',
    operation: 'startJob',
    gives: { shape: 'Job' },
    about:
      'Starts to delete, expire or persist all keys that match, with the permissions of the ' +
      'user. An example of a body is {"action": "expire", "match": "session:*", "ttlMs": ' +
      '60000}; `db`, `type`, `until` and `fence` are optional. The job runs at this node ' +
      'until it is done or stopped.',
    access: 'user',
    rights: needed,
    parameters: [],
    body: { type: 'application/json', schema: order },
    answers: {
      201: 'The job has started.',
      409: 'Not started: the moment that `until` names is too long ago, or of another shard.',
      ...leaderErrors,
    },
    handle: beginJob,
  },
  {
    method: 'POST',
    path: '/v1/jobs/{id}/stop',
    operation: 'stopJob',
    about: 'Stops a job at any node. Keys that it has already changed stay changed.',
    access: 'user',
    rights: needed,
    parameters: [],
    answers: {
      204: 'The job stops.',
      404: 'There is no such job, or it has ended.',
      503: 'Not done: the node of the job does not answer.',
      504: 'The node of the job did not answer. The job may or may not continue.',
    },
    handle: stopJob,
  },
];
