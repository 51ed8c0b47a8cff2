/**
 * The modules that clients look for before they use a type of values. Nothing is loaded: these
 * types are built in, as they are in Redis 8.
 */
import { type FieldValue, fieldsOf } from '../../resp/reply-fields.js';
import { valueTypes } from '../../statemachine/api/values.js';

/** The version of Redis 8.0, in the form in which modules report it. */
const ver = 80_000;

export const moduleNames: readonly string[] = valueTypes.flatMap(({ module }) => module ?? []);

/** The modules as MODULE LIST and HELLO return them. */
export const moduleList: FieldValue = moduleNames.map((name) =>
  fieldsOf({ name, ver, path: '', args: [] }),
);

/** The lines of INFO modules. */
export const moduleInfo = moduleNames.map(
  (name) =>
    ['module', `name=${name},ver=${ver},api=1,filters=0,usedby=[],using=[],options=[]`] as const,
);

/** Returns the names of the commands of a module, whose name is in lower case. */
export function commandsOfModule(name: string): readonly string[] {
  const type = valueTypes.find(({ module }) => module?.toLowerCase() === name);
  return type?.commands.map((spec) => spec.container ?? spec.name) ?? [];
}
