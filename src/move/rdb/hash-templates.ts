/** Keeps an RDB file's hash templates, and turns the hashes that use them into ordinary ones. */
import {
  DumpReader,
  dumpedLength,
  dumpedString,
  readPackedValues,
  TemplateKind,
} from '../../statemachine/api/payloads.js';

/** The kind of a hash that lists each field with its value. */
export const plainHashKind = 4;

export function usesTemplate(kind: number): boolean {
  return kind === TemplateKind.packedById || kind === TemplateKind.listedById;
}

export interface Template {
  readonly fields: readonly Uint8Array[];
  /** The total length of the fields. */
  readonly bytes: number;
}

export interface TemplateHash {
  readonly template: Template;
  /** Each value in its RDB encoding. */
  readonly values: readonly (readonly Uint8Array[])[];
}

export class HashTemplates {
  private readonly byId = new Map<number, Template>();

  /** Returns false if the template is empty, or its ID is taken. */
  add(id: number, fields: readonly Uint8Array[]): boolean {
    if (fields.length === 0 || this.byId.has(id)) return false;
    this.byId.set(id, { fields, bytes: fields.reduce((sum, { length }) => sum + length, 0) });
    return true;
  }

  find(id: number): Template | null {
    return this.byId.get(id) ?? null;
  }

  /** Reads a value for which usesTemplate() is true. Returns null if it is damaged. */
  read(kind: number, value: Uint8Array): TemplateHash | null {
    const input = new DumpReader(kind, value);
    if (kind === TemplateKind.packedById) {
      const packed = readPackedValues(input);
      const template = this.find(packed?.id ?? -1);
      if (template === null || packed!.values.length !== template.fields.length) return null;
      return { template, values: packed!.values.map(dumpedString) };
    }
    // The file's reader has already checked the ID, and found the end of each string.
    const template = this.find(input.number())!;
    const values = template.fields.map(() => {
      const from = input.at;
      input.take(input.openString());
      return [value.subarray(from, input.at)];
    });
    return { template, values };
  }
}

/** Returns the value of a hash of `plainHashKind`. */
export function plainHashOf({ template: { fields }, values }: TemplateHash): Uint8Array {
  const pairs = fields.flatMap((field, nth) => [...dumpedString(field), ...values[nth]!]);
  return Buffer.concat([dumpedLength(fields.length), ...pairs]);
}
