/** The options that all imports share, whether they read a file or a running server. */

import type { NodeFinder } from '../../admin/client/nodes.js';
import type { Operator } from '../../admin/operator.js';
import type { ChoiceOptions } from './choice.js';

export interface ImportOptions extends ChoiceOptions {
  readonly nodes: NodeFinder;
  readonly operator: Operator;
  /** Replaces keys that exist already. */
  readonly replace?: true;
  /** Maximum number of bytes per second. */
  readonly rate?: number;
}
