/** OBJECT and BLESS, whose subcommands work on keys of any type. */
import { keyspaceSubcommands } from '../../statemachine/api/commands.js';
import { container, type LocalSpec } from '../local-spec.js';

const subcommandsOf = (name: string) =>
  keyspaceSubcommands.filter((spec) => spec.container === name);

export function objectCommands(): LocalSpec[] {
  const described = {
    group: 'generic',
    acl: ['keyspace', 'slow'],
    flags: ['readonly'],
    since: '2.2.3',
    summary: 'Shows how a key is stored and used.',
  } as const;
  const ofBless = {
    ...described,
    flags: [],
    since: '8.12.0',
    summary: 'Manages the protection of individual keys from eviction.',
  } as const;
  return [
    container('object', described, subcommandsOf('object')),
    container('bless', ofBless, subcommandsOf('bless')),
  ];
}
