/** Finds each command that the log can hold by its opcode. */

import { assert, TgError } from '../../errors.js';
import { keyspaceSpecs, keyspaceSubcommands } from '../commands/client-commands.js';
import { conditionSpec } from '../commands/exec/conditions.js';
import { makeExecReadSpec, makeExecSpec } from '../commands/exec/exec-specs.js';
import { raiseLevelSpec } from '../commands/raise-level.js';
import { scriptsAsUser } from '../commands/scripting.js';
import { opcodeOf } from '../entries/batch-format.js';
import type { KeyspaceSpec, SpecBase } from '../specs/command-spec.js';
import { allParts } from './parts.js';

/** EXEC as it is logged. The server builds it from MULTI ... EXEC. */
export const execSpec = makeExecSpec(specByOpcode);
/** EXEC for a transaction that only reads. */
export const execReadSpec = makeExecReadSpec(execSpec, specByOpcode);

export function isExec(spec: SpecBase): boolean {
  return spec === execSpec || spec === execReadSpec;
}

const byOpcode = indexByOpcode([
  ...keyspaceSpecs,
  ...keyspaceSubcommands,
  ...scriptsAsUser.values(),
  execSpec,
  conditionSpec,
  ...allParts.flatMap(({ commands }) => commands),
  raiseLevelSpec,
]);

function indexByOpcode(specs: readonly KeyspaceSpec[]): readonly (KeyspaceSpec | undefined)[] {
  const index: (KeyspaceSpec | undefined)[] = [];
  for (const spec of specs) {
    // The log stores other fields in the bits above the opcode, and opcodeOf() masks those off.
    assert(opcodeOf(spec.opcode) === spec.opcode, `opcode ${spec.opcode} is too large`);
    assert(index[spec.opcode] === undefined, `opcode ${spec.opcode} is used twice`);
    index[spec.opcode] = spec;
  }
  return index;
}

export function findSpec(opcode: number): KeyspaceSpec | undefined {
  return byOpcode[opcode];
}

/**
 * Finds a command by its opcode. An unknown opcode stops the node, because skipping the command
 * would make its state differ from the other nodes'.
 */
export function specByOpcode(opcode: number): KeyspaceSpec {
  const spec = findSpec(opcode);
  if (spec === undefined) {
    throw new TgError('UNKNOWN_FORMAT', `the log holds a command (${opcode}) of a newer version`);
  }
  return spec;
}
