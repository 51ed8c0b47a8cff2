/** TGCACHE SESSION, and the specification of TGCACHE ONCE, which the dispatcher implements. */

import { assert } from '../../errors.js';
import type { Random } from '../../ports.js';
import { Args } from '../../resp/args.js';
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
      openSessionSpec.arity,
      {
        ...shared,
        acl: openSessionSpec.acl,
        flags: openSessionSpec.flags,
        anytime: true,
        delegates: true,
        summary: openSessionSpec.summary,
        syntax: '[ORDERED]',
      },
      (client, given) => {
        const isOrdered = given.count === 3 && given.is(2, 'ORDERED');
        if (given.count > 2 && !isOrdered) {
          return parts.dispatcher.fail(client, 'ERR syntax error', openSessionSpec) ?? undefined;
        }
        const name = new Args();
        name.pointAt(given, 0, 2);
        const args = name.with(newSecret(client.user, parts.random, isOrdered));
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
