/**
 * SCRIPT and FUNCTION. Most of their subcommands, such as LOAD, are implemented by the state
 * machine. This file adds KILL and DEBUG, which the node answers itself.
 */
import { keyspaceSubcommands } from '../../statemachine/api/commands.js';
import { container, type LocalSpec, local } from '../local-spec.js';

const shared = {
  group: 'scripting',
  acl: ['slow', 'scripting'],
  flags: ['noscript'],
} as const;
const ofContainer = (name: string) => keyspaceSubcommands.filter((spec) => spec.container === name);

/** A script can never be killed, because a node processes no other command while it runs. */
function kill(since: string): LocalSpec {
  const summary = 'Always fails with NOTBUSY, because scripts are never interrupted.';
  const flags = [...shared.flags, 'allow_busy'] as const;
  return local('kill', 2, { ...shared, flags, since, summary }, (_client, _args, reply) =>
    reply.error('NOTBUSY No scripts in execution right now.'),
  );
}

const debug = local(
  'debug',
  3,
  {
    ...shared,
    since: '3.2.0',
    summary: 'Only accepts NO, because scripts run on all nodes.',
    syntax: 'YES | SYNC | NO',
  },
  (_client, args, reply) => {
    if (args.is(2, 'NO')) reply.ok();
    else reply.error('ERR scripts cannot be debugged, because they run on all nodes');
  },
);

export const scriptingCommands: readonly LocalSpec[] = [
  container('script', { ...shared, since: '2.6.0', summary: 'Manages cached Lua scripts.' }, [
    ...ofContainer('script'),
    kill('2.6.0'),
    debug,
  ]),
  container('function', { ...shared, since: '7.0.0', summary: 'Manages Lua function libraries.' }, [
    ...ofContainer('function'),
    kill('7.0.0'),
  ]),
];
