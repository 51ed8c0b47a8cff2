/**
 * Merges the slow logs of all nodes into one list, and says why each command was slow if its name
 * or size makes that obvious.
 */
import { limits } from '../../../limits.js';
import {
  maySeeWords,
  type SlowCommand,
  type SlowCommands,
  type SlowOrder,
  wordsOf,
} from '../../../server/metrics/slow-log.js';
import { collect } from '../../http/all-nodes.js';
import { type Exchange, sendJson } from '../../http/exchange.js';
import { encodePart } from '../../http/percent.js';
import { countParameter, type Route } from '../../http/route.js';
import type { SlowCommandPage, SlowCommandRow, SlowReason } from '../shapes/clients.js';

const countDefault = 50;
const orders: readonly SlowOrder[] = ['newest', 'slowest'];
/** Reading or copying a value of this size takes milliseconds. */
const longBytes = 1024 * 1024;
const manyArguments = 1000;

function reasonOf({ cause }: SlowCommand): SlowReason | null {
  const { command, argumentCount, longestArgumentBytes, valueBytes } = cause;
  if (command === 'keys') return { kind: 'every-key' };
  if (longestArgumentBytes >= longBytes) {
    return { kind: 'long-argument', bytes: longestArgumentBytes };
  }
  if (argumentCount >= manyArguments) return { kind: 'many-arguments', count: argumentCount - 1 };
  return valueBytes >= longBytes ? { kind: 'long-value', bytes: valueBytes } : null;
}

/** `isSeen` is true if the user may see the command's arguments. */
function rowOf(node: string, command: SlowCommand, isSeen: boolean): SlowCommandRow {
  const { atSeconds, microseconds, clientName, address, cause } = command;
  const words = wordsOf(command).map((text) => Buffer.from(text, 'latin1'));
  return {
    node,
    at: atSeconds * 1000,
    ms: microseconds / 1000,
    command: cause.command,
    words: isSeen ? words.map(encodePart) : null,
    moreWords: cause.argumentCount - words.length,
    client: clientName,
    address,
    why: reasonOf(command),
  };
}

/** Parses the answer of a node. Returns null if it is not a slow log. */
function logIn(answer: unknown): SlowCommands | null {
  const { slowerThanUs, total, lately, commands } = Object(answer) as Partial<SlowCommands>;
  if (typeof slowerThanUs !== 'number' || !Array.isArray(commands)) return null;
  if (typeof total !== 'number' || typeof lately !== 'number') return null;
  const isWhole = ({ args, cause }: Partial<SlowCommand>) =>
    Array.isArray(args) && typeof cause?.command === 'string';
  return {
    slowerThanUs,
    total,
    lately,
    commands: commands.filter((each) => isWhole(Object(each))),
  };
}

async function giveSlowCommands({ caller, query, response, server }: Exchange): Promise<void> {
  const count = query.number('count') ?? countDefault;
  const order = query.choice('order', orders) ?? 'newest';
  const { user } = caller.client.session;
  const { byNode, silent } = await collect(server, 'slow-commands', { count, order }, logIn);
  const slowerThanUs: Record<string, number> = {};
  const rows: SlowCommandRow[] = [];
  let [total, lately] = [0, 0];
  for (const [node, log] of byNode) {
    slowerThanUs[node] = log.slowerThanUs;
    total += log.total;
    lately += log.lately;
    rows.push(...log.commands.map((each) => rowOf(node, each, maySeeWords(server, user, each))));
  }
  rows.sort(order === 'newest' ? (a, b) => b.at - a.at : (a, b) => b.ms - a.ms);
  const commands = rows.slice(0, count);
  const page: SlowCommandPage = { total, lately, commands, slowerThanUs, silent };
  sendJson(response, 200, page);
}

export const slowCommandRoutes: readonly Route[] = [
  {
    method: 'GET',
    path: '/v1/slow-commands',
    operation: 'listSlowCommands',
    gives: { shape: 'SlowCommandPage' },
    about:
      'The slow logs of all nodes, with the reason why a command was slow if it is certain. ' +
      'Commands of the web console are left out.',
    access: 'user',
    rights: ['slowlog|get'],
    parameters: [
      countParameter('commands', limits.slowCommandsShownMax, countDefault),
      {
        name: 'order',
        type: 'string',
        values: orders,
        about: '`newest` (the default) or `slowest` first.',
      },
    ],
    answers: {
      200: 'The commands. `silent` names members that did not answer.',
    },
    handle: giveSlowCommands,
  },
];
