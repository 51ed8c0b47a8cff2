/** XGROUP and XINFO, whose subcommands are keyspace commands. */
import { keyspaceSubcommands } from '../../statemachine/api/commands.js';
import { container, type LocalSpec } from '../local-spec.js';

const subcommandsOf = (name: string) =>
  keyspaceSubcommands.filter(({ container }) => container === name);
const described = { group: 'stream', since: '5.0.0' } as const;

export const streamCommands: readonly LocalSpec[] = [
  container(
    'xgroup',
    { ...described, acl: ['write', 'stream', 'slow'], summary: 'Changes consumer groups.' },
    subcommandsOf('xgroup'),
  ),
  container(
    'xinfo',
    { ...described, acl: ['read', 'stream', 'slow'], summary: 'Describes streams.' },
    subcommandsOf('xinfo'),
  ),
];
