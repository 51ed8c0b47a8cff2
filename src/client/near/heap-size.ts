/**
 * Estimates the memory that decoded and frozen values take in V8 on a 64-bit machine. Parsed JSON
 * can take a third of the size of its text, or twenty times as much.
 */
import { hashOf } from './ghosts.js';

const bytesOf = {
  pointer: 8,
  number: 16,
  string: 20,
  object: 24,
  emptyObject: 56,
  array: 48,
  /** A member of a hash table, including its share of the table's unused space. */
  member: 48,
  /** A hidden class with its descriptor. Objects with the same names in the same order share it. */
  shape: 120,
  /** A Date, Map, Set or typed array without its contents. */
  builtIn: 120,
};
/** JSON.parse interns strings up to this length, so equal ones share their memory. */
const sharedLengthMax = 10;
/** V8 stores an object with more properties than this as a hash table. */
const shapedMembersMax = 127;
const recentMax = 4096;
const twoByteCharacter = /[\u0100-\uffff]/;

export class HeapSizes {
  /** Hashes of recent names, short strings and shapes. Only their first use takes memory. */
  private readonly recent = new Int32Array(recentMax);

  /**
   * Estimates a value's size in bytes, visiting at most `objectsMax` objects. Pass `isTree` to skip
   * the check for objects that occur twice, which can't happen in parsed JSON.
   */
  of(value: unknown, objectsMax: number, isTree: boolean): number {
    const objects: object[] = [];
    const seen = isTree ? null : new Set<object>();
    let bytes = 0;
    const add = (each: unknown) => {
      if (typeof each !== 'object' || each === null) bytes += this.ofPrimitive(each);
      else if (objects.length < objectsMax && !seen?.has(each)) {
        seen?.add(each);
        objects.push(each);
      }
    };
    add(value);
    for (const object of objects) {
      const objectBytes = this.ofObject(object, add);
      bytes += objectBytes;
    }
    return bytes;
  }

  private ofPrimitive(value: unknown): number {
    // V8 stores a 32-bit integer in place of the pointer, which the parent's size already includes.
    if (typeof value === 'number') return value === (value | 0) ? 0 : bytesOf.number;
    if (typeof value === 'bigint') return bytesOf.object;
    if (typeof value !== 'string') return 0;
    return value.length > sharedLengthMax || this.isNew(hashOf(value)) ? stringBytes(value) : 0;
  }

  /** Returns the size of the object itself, and passes what it contains to `add`. */
  private ofObject(object: object, add: (member: unknown) => void): number {
    if (Array.isArray(object)) {
      for (const each of object) add(each);
      return bytesOf.array + object.length * bytesOf.pointer;
    }
    if (ArrayBuffer.isView(object)) return bytesOf.builtIn + object.byteLength;
    if (object instanceof Date) return bytesOf.builtIn;
    if (object instanceof Map || object instanceof Set) {
      for (const each of object.values()) add(each);
      if (object instanceof Map) for (const each of object.keys()) add(each);
      return bytesOf.builtIn + object.size * bytesOf.member;
    }
    const names = Object.keys(object);
    for (const name of names) add((object as Record<string, unknown>)[name]);
    return names.length === 0 ? bytesOf.emptyObject : bytesOf.object + this.ofMembers(names);
  }

  /** Sizes an object's properties. Comparing with 0x39, the digit 9, quickly rules out indexes. */
  private ofMembers(names: readonly string[]): number {
    let bytes = 0;
    let shape = names.length;
    let isNewShape = false;
    for (const name of names) {
      if (name.charCodeAt(0) <= 0x39 && /^\d{1,9}$/.test(name)) {
        // Indexes are stored as in an array if they are dense, and otherwise in a hash table.
        // Object.keys() lists them first, so `bytes` is 0 at the first index, which pays the fixed
        // cost of that storage. The factor 1.5 allows for an array's unused slots.
        if (bytes === 0) bytes += bytesOf.emptyObject;
        bytes += Number(name) < 2 * names.length ? 1.5 * bytesOf.pointer : bytesOf.member;
        continue;
      }
      const hash = hashOf(name);
      if (this.isNew(hash)) bytes += stringBytes(name);
      if (names.length > shapedMembersMax) bytes += bytesOf.member;
      else {
        shape = Math.imul(shape, 31) + hash;
        isNewShape = this.isNew(shape);
        bytes += bytesOf.pointer + (isNewShape ? bytesOf.shape : 0);
      }
    }
    // A frozen object has a further hidden class.
    return isNewShape ? bytes + bytesOf.shape : bytes;
  }

  private isNew(hash: number): boolean {
    const at = hash & (recentMax - 1);
    if (this.recent[at] === (hash | 0)) return false;
    this.recent[at] = hash;
    return true;
  }
}

export function stringBytes(text: string): number {
  return bytesOf.string + text.length * (twoByteCharacter.test(text) ? 2 : 1);
}
