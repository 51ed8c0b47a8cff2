/**
 * Reports the Redis modules that clients check for before they use a data type. Nothing is loaded:
 * these types are built in, as they are in Redis 8.
 */

import { type FieldValue, fieldsOf } from '../../resp/reply-fields.js';
import { valueTypes } from '../../statemachine/api/values.js';
import type { Extensions } from '../extensions.js';

/** The version of Redis 8.0, in the form in which modules report it. */
const ver = 80_000;

/** The modules that provide data types. They are listed after the extensions' modules. */
export const moduleNames: readonly string[] = valueTypes.flatMap(({ module }) => module ?? []);

function allNames({ all }: Extensions): readonly string[] {
  return [...all.flatMap(({ module }) => module ?? []), ...moduleNames];
}

/** Returns the modules as MODULE LIST and HELLO have them. */
export function moduleList(extensions: Extensions): FieldValue {
  return allNames(extensions).map((name) => fieldsOf({ name, ver, path: '', args: [] }));
}

/** Returns the lines of INFO modules. */
export function moduleInfo(extensions: Extensions) {
  return allNames(extensions).map(
    (name) =>
      ['module', `name=${name},ver=${ver},api=1,filters=0,usedby=[],using=[],options=[]`] as const,
  );
}

/** Returns the names of the commands of a module, whose name is in lower case. */
export function commandsOfModule({ all }: Extensions, name: string): readonly string[] {
  const owner = [...all, ...valueTypes].find(({ module }) => module?.toLowerCase() === name);
  return owner?.commands?.map((spec) => spec.container ?? spec.name) ?? [];
}
