/** Identifies commands that may be slow because their cost depends on their arguments or data. */
import { isExec } from '../../statemachine/api/commands.js';
import type { SpecBase } from '../../statemachine/api/specs.js';

export function mayBeSlow(spec: SpecBase): boolean {
  return spec.complexity !== 'O(1)' || isExec(spec);
}
