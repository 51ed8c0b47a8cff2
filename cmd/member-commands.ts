/**
 * Defines the commands `tgcache-node member ...`, which change the members and the leader of a
 * running cluster.
 */
import { type Command, Option } from 'commander';
import type { MemberRow } from '../src/admin/client/member-rows.js';
import { CommandError } from '../src/admin/command-error.js';
import { changeMembers, listMembers } from '../src/admin/members/members.js';
import { parseMember } from '../src/settings/node-config.js';
import { type JsonOptions, nodesOf, withNodesAndJson } from './connection-options.js';
import { type Columns, layTable } from './table.js';
import { print } from './terminal.js';

export function addMemberCommands(program: Command): void {
  const member = program.command('member').description('manage the members of a running cluster');
  withNodesAndJson(member.command('list').description('show all members')).action(list);
  withNodesAndJson(
    member.command('add').description('add a node, which becomes a voter once it has caught up'),
  )
    .argument(
      '<ID=HOST:PEERPORT>',
      "the node's id and peer address; you can start it before or after this command",
    )
    .addOption(
      new Option(
        '--learner',
        'add it as a learner, which does not vote until it is promoted',
      ).conflicts('spare'),
    )
    .option('--spare', 'add it as a spare, which does not vote until it replaces a lost member')
    .action((given: string, options: JsonOptions & { learner?: true; spare?: true }) => {
      const { id, peerAddress } = parseMember({ name: 'member', value: given, from: 'member add' });
      const kind = options.spare ? ['SPARE'] : options.learner ? ['LEARNER'] : [];
      return change(options, ['MEMBER', 'ADD', id, peerAddress, ...kind]);
    });
  addChange(member, 'promote', 'PROMOTE', 'promote a learner to a voter');
  addChange(member, 'remove', 'REMOVE', 'remove a node, which then shuts down');
  withNodesAndJson(
    member.command('transfer-leader').description('transfer leadership to another node'),
  )
    .argument('[ID]', 'the new leader (default: the follower with the newest log)')
    .action((id: string | undefined, options: JsonOptions) =>
      change(options, ['TRANSFER-LEADER', ...(id === undefined ? [] : [id])]),
    );
}

function addChange(member: Command, name: string, word: string, text: string): void {
  withNodesAndJson(member.command(name).description(text))
    .argument('<ID>', 'node id')
    .action((id: string, options: JsonOptions) => change(options, ['MEMBER', word, id]));
}

async function change(options: JsonOptions, words: readonly string[]): Promise<void> {
  const message = await changeMembers(nodesOf(options), words);
  print(options.json ? JSON.stringify({ ok: true, message }) : message);
}

const columns: Columns<MemberRow> = [
  ['node', ({ id }) => id],
  ['role', ({ role }) => role],
  ['promotion', ({ promotion }) => promotion ?? '-'],
  ['up', ({ connected }) => (connected ? 'yes' : 'no')],
  ['lag', ({ lag }) => (lag === null ? '-' : String(lag))],
  ['clients', ({ clientAddress }) => clientAddress ?? '-'],
  ['peers', ({ peerAddress }) => peerAddress],
  ['readiness', ({ readiness }) => readiness ?? '-'],
];
const leftColumns = ['node', 'role', 'promotion', 'up', 'clients', 'peers', 'readiness'];

async function list(options: JsonOptions): Promise<void> {
  const { leader, members, replaced } = await listMembers(nodesOf(options));
  if (options.json) print(JSON.stringify({ leader, members, replaced }, null, 2));
  else print(layTable(columns, members, leftColumns, colourOf));
  if (!options.json && replaced.length > 0) {
    print(`Replaced by spares (each becomes a spare when it returns): ${replaced.join(', ')}`);
  }
  if (leader !== null) return;
  throw new CommandError(
    "the node that responded has no leader, so this list may be out of date. Run 'cluster " +
      "status' to check the other nodes",
  );
}

function colourOf({ role, connected, readiness }: MemberRow) {
  if (!connected) return 'red';
  if (readiness !== null && readiness !== 'ready') return 'yellow';
  return role === 'leader' ? 'green' : null;
}
