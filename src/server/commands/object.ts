/** OBJECT, whose subcommands are reads of the keyspace. */
import { keyspaceSubcommands } from '../../statemachine/api/commands.js';
import { container, type LocalSpec } from '../local-spec.js';

export function objectCommands(): LocalSpec[] {
  const described = {
    group: 'generic',
    acl: ['keyspace', 'slow'],
    flags: ['readonly'],
    since: '2.2.3',
    summary: 'Shows how a key is stored and used.',
  } as const;
  const reads = keyspaceSubcommands.filter((spec) => spec.container === 'object');
  return [container('object', described, reads)];
}
