/** DEBUG, with the subcommands that are used by test suites and for troubleshooting. */

import { matchesGlob } from '../../group/glob-names.js';
import type { GroupReport } from '../../group/group-report.js';
import type { Args } from '../../resp/args.js';
import { encodePush } from '../../resp/push.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { keyspaceSubcommands } from '../../statemachine/api/commands.js';
import { noPush, noSuchSample, replySamples } from '../../statemachine/api/scripts.js';
import type { Client } from '../clients/client.js';
import { container, type LocalSpec, local } from '../local-spec.js';

export interface DebugCommandParts {
  readonly report: GroupReport;
}

const shared = {
  group: 'server',
  acl: ['admin', 'slow', 'dangerous'],
  flags: ['admin', 'noscript', 'loading', 'stale'],
} as const;
/** A longer duration is probably a mistake. */
const sleepSecondsMax = 3600;
const matchLengthMax = 1_000_000;

export function debugCommands(parts: DebugCommandParts): LocalSpec[] {
  return [
    container('debug', { ...shared, oneCommand: true, summary: 'For debugging.' }, [
      local(
        'digest',
        2,
        {
          ...shared,
          // The reply is asynchronous, so it cannot be part of a transaction.
          flags: [...shared.flags, 'no_multi'],
          summary: "Returns a hash of this node's replicated state.",
        },
        async (client) => client.reply.simple((await parts.report.digest()).digest),
      ),
      local(
        'sleep',
        3,
        { ...shared, summary: 'Blocks the whole node for a number of seconds.', syntax: 'seconds' },
        sleep,
      ),
      ignored('set-active-expire', '<0 | 1>', 'expiry is part of the log, the same on all nodes'),
      ignored('set-disable-deny-scripts', '<0 | 1>', 'scripts can send DEBUG PROTOCOL anyway'),
      reload(parts, 'reload', -2, '[MERGE] [NOFLUSH] [NOSAVE]'),
      reload(parts, 'loadaof', 2, ''),
      local(
        'stringmatch-len',
        4,
        {
          ...shared,
          summary: 'Tests a glob pattern against a given number of repetitions of the letter A.',
          syntax: 'length pattern',
        },
        (_client, args, reply) => matchLength(args, reply),
      ),
      local(
        'error',
        3,
        { ...shared, summary: 'Replies with the given text as an error.', syntax: 'text' },
        (_client, args, reply) => reply.error(args.text(2)),
      ),
      ignored('log', 'message', "the message isn't logged"),
      local(
        'protocol',
        3,
        {
          ...shared,
          summary: 'Returns a sample reply of the given RESP type.',
          syntax: `<${[...replySamples.keys(), 'push'].join(' | ')}>`,
        },
        protocol,
      ),
      ...keyspaceSubcommands.filter((spec) => spec.container === 'debug'),
    ]),
  ];
}

function ignored(name: string, syntax: string, why: string): LocalSpec {
  const summary = `Accepted without effect: ${why}.`;
  return local(name, 3, { ...shared, summary, syntax }, (_client, _args, reply) => reply.ok());
}

/**
 * Redis has one command to reload its RDB file and one for its AOF. Here, both load a snapshot and
 * replay the log after it.
 */
function reload(
  { report }: DebugCommandParts,
  name: string,
  arity: number,
  syntax: string,
): LocalSpec {
  const summary = "Rebuilds this node's state from a snapshot, as a restart does.";
  return local(name, arity, { ...shared, syntax, summary }, (_client, args, reply) => {
    for (let index = 2; index < args.count; index++) {
      if (!['MERGE', 'NOFLUSH', 'NOSAVE'].some((option) => args.is(index, option))) {
        return reply.error('ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options.');
      }
    }
    report.reload();
    reply.ok();
  });
}

/** Blocks the event loop on purpose, as Redis does. */
function sleep(_client: Client, args: Args, reply: ReplySink): void {
  const seconds = Number(args.text(2));
  if (!(seconds >= 0 && seconds <= sleepSecondsMax)) {
    return reply.error('ERR value is not a valid float');
  }
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, seconds * 1000);
  reply.ok();
}

function matchLength(args: Args, reply: ReplySink): void {
  const length = Number(args.text(2));
  if (!/^\d{1,7}$/.test(args.text(2)) || length > matchLengthMax) {
    return reply.error('ERR value is not an integer or out of range');
  }
  reply.integer(matchesGlob(args.text(3), 'A'.repeat(length)) ? 1 : 0);
}

/** Samples that depend on the client. */
const clientSamples: ReadonlyMap<string, (reply: ReplySink, client: Client) => void> = new Map([
  [
    'attrib',
    (reply, { protocol: version }) => {
      const attribute = '|1\r\n$14\r\nkey-popularity\r\n*2\r\n$7\r\nkey:123\r\n:90\r\n';
      if (version === 3) reply.raw(Buffer.from(attribute, 'latin1'));
      replySamples.get('attrib')!(reply);
    },
  ],
  [
    'push',
    (reply, client) => {
      if (client.protocol === 2) return reply.error(noPush);
      client.push(
        encodePush(3, 2, (message) => {
          message.text('server-cpu-usage');
          message.integer(42);
        }),
      );
      reply.text('Some real reply following the push reply');
    },
  ],
]);

function protocol(client: Client, args: Args, reply: ReplySink): void {
  const name = args.text(2).toLowerCase();
  const sample = clientSamples.get(name) ?? replySamples.get(name);
  if (sample === undefined) reply.error(noSuchSample);
  else sample(reply, client);
}
