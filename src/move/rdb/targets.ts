/**
 * Describes which RDB formats and modules each export target supports. A target's name is a server
 * version, optionally with modules added or removed, such as `valkey9+json` or `redis8-bloom`.
 */
import type { ValueType } from '../../statemachine/api/values.js';

type Module = NonNullable<ValueType['module']>;

export interface Target {
  /** The text that an RDB file starts with, which includes its format version. */
  readonly header: string;
  /** The highest RDB value type code (kind) that this version can read. */
  readonly kindMax: number;
  readonly isValkey?: true;
  readonly hasBless?: true;
  readonly modules: readonly Module[];
}

/** The lowest RDB type code for hashes whose fields can expire. */
export const expiringFieldsKind = 22;

/** The RDB type code for streams with idempotent producers and entries released by XNACK. */
export const releasedEntriesKind = 27;

/** The lowest RDB type code for sets whose members can expire. */
export const expiringMembersKind = 34;

/** What modules are called in the names of targets. */
export const moduleWords: Readonly<Record<Module, string>> = { ReJSON: 'json', bf: 'bloom' };
const allModules = Object.keys(moduleWords) as Module[];

/** Files that are written for these versions can also be read by later ones. */
const versions = {
  'redis7.0': { header: 'REDIS0010', kindMax: 19, modules: [] },
  'redis7.4': { header: 'REDIS0012', kindMax: 25, modules: [] },
  redis8: { header: 'REDIS0012', kindMax: 25, modules: allModules },
  'redis8.8': { header: 'REDIS0014', kindMax: 27, modules: allModules },
  'redis8.12': { header: 'REDIS0017', kindMax: 35, hasBless: true, modules: allModules },
  valkey9: { header: 'VALKEY080', kindMax: 22, isValkey: true, modules: [] },
} as const satisfies Readonly<Record<string, Target>>;

export type Version = keyof typeof versions;
export const versionNames = Object.keys(versions) as readonly Version[];
export type TargetName = Version | `${Version}${'+' | '-'}${string}`;

/** Returns null if there is no such version or module. */
export function targetNamed(name: string): Target | null {
  const [version = '', ...changes] = name.split(/(?=[+-])/);
  if (!Object.hasOwn(versions, version)) return null;
  const target: Target = versions[version as Version];
  const modules = new Set(target.modules);
  for (const change of changes) {
    const module = allModules.find((each) => moduleWords[each] === change.slice(1));
    if (module === undefined) return null;
    if (change[0] === '+') modules.add(module);
    else modules.delete(module);
  }
  return { ...target, modules: [...modules] };
}

/** Returns the target for a server of this version whose INFO or MODULE LIST has these names. */
export function targetWith(
  version: Version,
  listed: readonly string[],
  isValkey: boolean,
): TargetName {
  const usual: readonly Module[] = versions[version].modules;
  const changes = allModules.map((module) => {
    // Valkey's JSON module is named `json`. Its Bloom filters use an incompatible format.
    const has = isValkey ? module === 'ReJSON' && listed.includes('json') : listed.includes(module);
    return has === usual.includes(module) ? '' : `${has ? '+' : '-'}${moduleWords[module]}`;
  });
  return `${version}${changes.join('')}` as TargetName;
}
