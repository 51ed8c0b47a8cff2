/**
 * Freezes objects and arrays and everything in them. A cache or a replica returns the same object
 * to all callers, so a change by one caller would affect the others. An attempt to change a frozen
 * object throws in strict mode, such as in ES modules and classes. The contents of a Date, Map, Set
 * or typed array can't be frozen, and callers must not change them.
 */
export function frozen<T>(value: T): T {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return value;
  if (ArrayBuffer.isView(value)) return value;
  // The object itself is frozen first, so that the recursion ends in objects that contain
  // themselves.
  Object.freeze(value);
  if (value instanceof Map) for (const [key, each] of value) [key, each].forEach(frozen);
  else if (value instanceof Set) for (const each of value) frozen(each);
  else for (const each of Object.values(value)) frozen(each);
  return value;
}
