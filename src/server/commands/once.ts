/** TGCACHE SESSION, and the specification of TGCACHE ONCE, which the dispatcher implements. */

import { assert } from '../../errors.js';
import type { Random } from '../../ports.js';
import { openSessionSpec } from '../../statemachine/api/sessions.js';
import type { Dispatcher } from '../dispatcher.js';
import { type LocalSpec, local } from '../local-spec.js';
import { newSecret } from '../once.js';

export interface OnceCommandParts {
  readonly random: Random;
  readonly dispatcher: Dispatcher;
}

const shared = { group: 'transactions', since: '7.2.4' } as const;

export function onceCommands(parts: OnceCommandParts): readonly LocalSpec[] {
  return [
    local(
      'session',
      2,
      {
        ...shared,
        acl: openSessionSpec.acl,
        flags: openSessionSpec.flags,
        anytime: true,
        delegates: true,
        summary: openSessionSpec.summary,
      },
      (client, given) => {
        const args = given.with(newSecret(client.user, parts.random));
        return parts.dispatcher.execute(client, openSessionSpec, args) ?? undefined;
      },
    ),
    local(
      'once',
      -5,
      {
        ...shared,
        // The client only needs permission for the inner command.
        acl: ['slow', 'connection'],
        flags: ['noscript', 'movablekeys'],
        summary: 'Executes a write once; a retry with the same number returns the first reply.',
        complexity: 'That of the command.',
        syntax: 'session number command [arg [arg ...]]',
      },
      () => assert(false, 'the dispatcher runs the command inside TGCACHE ONCE'),
    ),
  ];
}
