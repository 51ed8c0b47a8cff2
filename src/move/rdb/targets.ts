/**
 * The servers for which keys can be written: a version, and the modules that it has. A name such as
 * `valkey9+json` or `redis8-bloom` adds a module to those of the version, or takes one away.
 */
import type { ValueType } from '../../statemachine/api/values.js';

type Module = NonNullable<ValueType['module']>;

export interface Target {
  readonly header: string;
  /** The last kind of value that this version reads. */
  readonly kindMax: number;
  readonly isValkey?: true;
  readonly modules: readonly Module[];
}

/** The first kind of values in RDB files that has fields with an expiry. */
export const expiringFieldsKind = 22;

/** The kind of streams with producers and released entries. */
export const releasedEntriesKind = 27;

/** What modules are called in the names of targets. */
export const moduleWords: Readonly<Record<Module, string>> = { ReJSON: 'json', bf: 'bloom' };
const allModules = Object.keys(moduleWords) as Module[];

/** Later versions read what is written for these. */
const versions = {
  'redis7.0': { header: 'REDIS0010', kindMax: 19, modules: [] },
  'redis7.4': { header: 'REDIS0012', kindMax: 25, modules: [] },
  redis8: { header: 'REDIS0012', kindMax: 25, modules: allModules },
  'redis8.8': { header: 'REDIS0014', kindMax: 27, modules: allModules },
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
    // Valkey calls its module for documents `json`. Its Bloom filters have another format.
    const has = isValkey ? module === 'ReJSON' && listed.includes('json') : listed.includes(module);
    return has === usual.includes(module) ? '' : `${has ? '+' : '-'}${moduleWords[module]}`;
  });
  return `${version}${changes.join('')}` as TargetName;
}
