/** Describes what a command has changed in a large value, as commands that Redis can run. */

import {
  differsBetweenServers,
  mayFailInRedis,
  repeatableAsSent,
} from '../../move/repeatable-commands.js';
import type { Args } from '../../resp/args.js';
import type { CommandName, StreamedView } from '../../statemachine/api/keys.js';
import {
  ListItems,
  SET_CODE,
  SetItems,
  typeOfValue,
  type Words,
} from '../../statemachine/api/values.js';

/** What is known of the changes of one key by one command. */
export interface KeyEdit {
  readonly database: number;
  readonly key: Buffer;
  readonly events: Set<string>;
  /** The members that the keyspace reported as changed, or null if there are too many. */
  members: Uint8Array[] | null;
}

export interface AppliedWrite {
  readonly spec: CommandName;
  readonly args: Args;
}

const newConsumer = 'xgroup-createconsumer';
/** Events that change neither members nor bytes. Replicas hide expired members by themselves. */
const withoutValue: ReadonlySet<string> = new Set([
  'expire',
  'persist',
  'hexpired',
  'sexpired',
  newConsumer,
]);
/**
 * Hash, stream, sorted set, set and JSON events, whose commands report the members that they
 * change. `s[aep]` matches `sadd`, `sexpire`, `spersist` and `spop`.
 */
const afterMembers = /^(h|x|z|s[aep]|srem|json\.)/;
/** Events that replace the value, or change it without reporting which members. */
const ofWhole = /store$|^(xgroup-(create|destroy|delconsumer)|xsetid)$/;
/** Commands that add at most one element to an end of a list, and remove some from an end. */
const ofListEnds = /^b?(lmove|rpoplpush|lmpop|lpop|rpop)$/;

/** Returns the commands, or null if the whole value must be sent. `write` is null for expiry. */
export function editCommands(
  keyspace: StreamedView,
  record: number,
  edit: KeyEdit,
  write: AppliedWrite | null,
): readonly Words[] | null {
  const commands = valueCommands(keyspace, record, edit, write);
  if (commands === null) return null;
  const dueMs = keyspace.dueMs(record);
  if (dueMs === 0)
    return edit.events.has('persist') ? [...commands, ['persist', edit.key]] : commands;
  return [...commands, ['pexpireat', edit.key, String(Math.round(dueMs + keyspace.wallAheadMs))]];
}

function valueCommands(
  keyspace: StreamedView,
  record: number,
  { key, events, members }: KeyEdit,
  write: AppliedWrite | null,
): readonly Words[] | null {
  const changes = [...events].filter((event) => !withoutValue.has(event));
  const isChanged = changes.length > 0 || members?.length !== 0 || events.has(newConsumer);
  if (!isChanged) return [];
  if (write === null) return null;
  const name = write.spec.container ?? write.spec.name;
  const differs = differsBetweenServers(name, write.args) || mayFailInRedis(name, write.args);
  if (repeatableAsSent.has(name) && !differs && !mayHaveExpiredMembers(keyspace, record))
    return [asSent(write)];
  const onlyPops = /^b?lmovem$/.test(name) && !events.has('lpush') && !events.has('rpush');
  if (ofListEnds.test(name) || onlyPops) return listEnds(keyspace, record, key, events);
  // Only the types whose members have names can send them as commands. A list's elements, for
  // example, only have positions.
  const type = typeOfValue(keyspace, record).memberCommands;
  if (type === undefined || members === null) return null;
  const isNamed = (event: string) => afterMembers.test(event) && !ofWhole.test(event);
  if (changes.length > 0 && (members.length === 0 || !changes.every(isNamed))) return null;
  const consumer = events.has(newConsumer) ? consumerOf(write) : [];
  const commands = type.commandsFor(keyspace, record, members, new Set());
  if (consumer === null || commands === null) return null;
  // These commands lack the key, and a subcommand's name has the form `xgroup|createconsumer`.
  return [...consumer, ...commands].map(([command, ...rest]) => [
    ...String(command).split('|'),
    key,
    ...rest,
  ]);
}

/**
 * A replica never removes expired members by itself, and SADD would leave such a member as it is.
 */
function mayHaveExpiredMembers(keyspace: StreamedView, record: number): boolean {
  if (keyspace.typeOf(record) !== SET_CODE) return false;
  const set = keyspace.collection(SetItems);
  keyspace.openTree(record, set);
  return set.hasHadDeadlines;
}

/** Rebuilds the command as the client sent it, since the log stores its name as an opcode. */
function asSent({ spec, args }: AppliedWrite): Words {
  const names = spec.container === undefined ? [spec.name] : [spec.container, spec.name];
  const rest = Array.from({ length: args.count - names.length }, (_, at) => at + names.length);
  return [...names, ...rest.map((at) => args.view(at))];
}

function listEnds(
  keyspace: StreamedView,
  record: number,
  key: Buffer,
  events: ReadonlySet<string>,
) {
  const list = keyspace.collection(ListItems);
  keyspace.openTree(record, list);
  const { count, tree } = list;
  const commands: Words[] = [];
  for (const push of ['lpush', 'rpush'].filter((event) => events.has(event))) {
    list.at(push === 'lpush' ? 0 : count - 1);
    tree.read();
    commands.push([push, key, tree.nodes.bytes.slice(tree.nodes.start, tree.nodes.end)]);
  }
  // Pops become LTRIM to the final length. That also works for `LMOVE k k LEFT LEFT`, which leaves
  // the list unchanged: the LPUSH above adds a copy of the first element, and LTRIM removes it.
  if (events.has('lpop')) commands.push(['ltrim', key, String(-count), '-1']);
  if (events.has('rpop')) commands.push(['ltrim', key, '0', String(count - 1)]);
  return commands;
}

/** Returns the command that creates the consumer which has sent this write, or null. */
function consumerOf({ spec, args }: AppliedWrite): Words[] | null {
  const create = (at: number) => [['xgroup|createconsumer', args.view(at), args.view(at + 1)]];
  if (spec.name === 'xclaim' || spec.name === 'xautoclaim') return create(2);
  if (spec.name !== 'xreadgroup') return null;
  // Searching for GROUP is safe, because the options that may precede it only have numeric values.
  let at = 1;
  while (!args.is(at, 'GROUP')) at++;
  return create(at + 1);
}
