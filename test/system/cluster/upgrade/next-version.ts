/**
 * Loaded before a node (node --import): makes of it the version after this one, which knows one
 * more level and a command of that level.
 */
import { ownBundle } from '../../../../cmd/bundle.js';
import { thisBuild } from '../../../../src/levels.js';
import { stringCommands } from '../../../../src/statemachine/commands/strings/strings.js';
import type { KeyspaceSpec } from '../../../../src/statemachine/specs/command-spec.js';
import { noCheck, writeSpec } from '../../../../src/statemachine/specs/spec-helpers.js';

ownBundle.isWanted = false;
const level = ++thisBuild.level;

const shout = writeSpec(
  511,
  'shout',
  3,
  { level, summary: 'Sets a key to a value in capitals.', syntax: 'key value' },
  noCheck,
  (context, args, reply) => {
    const loud = new TextEncoder().encode(args.text(2).toUpperCase());
    context.put(args, 1, loud, 0);
    reply.ok();
  },
);
// Before the table of all commands is made of these lists.
(stringCommands as KeyspaceSpec[]).push(shout);
