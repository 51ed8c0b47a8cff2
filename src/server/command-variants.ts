/**
 * Combines a keyspace command and its variants (CommandVariant), such as XREAD with BLOCK, into a
 * single local command, which chooses between them based on the arguments.
 */
import type { Args } from '../resp/args.js';
import type { KeyspaceSpec } from '../statemachine/api/specs.js';
import type { CommandVariant } from './extension.js';
import { type LocalSpec, local } from './local-spec.js';

/** Returns `spec` unchanged if it has no variants. */
export function withVariants(
  spec: KeyspaceSpec,
  all: readonly CommandVariant[],
): KeyspaceSpec | LocalSpec {
  const variants = all.filter(({ of }) => of === spec.name);
  if (variants.length === 0) return spec;
  const variantFor = (args: Args, isQueued: boolean) =>
    variants.find((variant) => variant.applies(args, isQueued));
  const isFree = (args: Args, key: number) =>
    variants.some(({ isFreeKey }) => isFreeKey?.(args, key) === true);
  const { name, arity, flags, acl, keys, group, since, summary, complexity, syntax } = spec;
  return local(
    name,
    arity,
    {
      acl,
      group,
      since,
      summary,
      complexity,
      syntax,
      keys: { ...keys, isFree },
      // `no_multi` only affects the variants. If none applies, the dispatcher uses the original
      // spec instead.
      flags: [...flags, 'no_multi'],
      keyspaceSpec: (args, isQueued) => (variantFor(args, isQueued) === undefined ? spec : null),
    },
    (client, args, reply) => variantFor(args, false)!.run(client, args, reply),
  );
}
