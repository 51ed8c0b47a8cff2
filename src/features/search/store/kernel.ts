/** Loads the WebAssembly of kernel.wat. Its test assembles that file, and prints the new bytes. */

export const kernelBase64 =
  'AGFzbQEAAAABCAFgBH9/f38AAwIBAAUEAQECAgcVAgZtZW1vcnkCAAhtdWx0aXBseQAACr4BAbsBAgN/AXsDQCAAIQQg' +
  'ACACaiEFQQAhBv0MAAAAAAAAAAAAAAAAAAAAACEHA0AgBP0BAwAgBv0ABAD9ugEgBP0BAwggBv0ABBD9ugH9rgEgBP0B' +
  'AxAgBv0ABCD9ugEgBP0BAxggBv0ABDD9ugH9rgH9rgEgB/2uASEHIAZBwABqIQYgBEEgaiEEIAQgBUkNAAsgACAH/RsA' +
  'IAf9GwFqIAf9GwIgB/0bA2pqNgIAIAAgA2ohACAAIAFNDQALCw==';

/** The types of Node.js do not describe this. */
declare const WebAssembly: {
  Module: new (bytes: Uint8Array) => object;
  Instance: new (
    module: object,
  ) => {
    exports: { memory: { buffer: ArrayBuffer }; multiply: Kernel['multiply'] };
  };
};

/** The address for stored vectors. The longest query ends before it. */
export const VECTORS_AT = 65_536;

/** All searches share its memory, so nothing in it is valid after a pause. */
export interface Kernel {
  readonly multiply: (first: number, last: number, width: number, stride: number) => void;
  /** Why WebAssembly could not be used, or null if it is. */
  readonly failure: string | null;
  readonly query: Int16Array;
  readonly bytes: Int8Array;
  readonly products: Int32Array;
  readonly doubles: Float64Array;
}

let loaded: Kernel | null = null;

/** A node that searches no vectors compiles nothing. */
export function loadKernel(): Kernel {
  loaded ??= createKernel();
  return loaded;
}

/** Returns why vectors are compared without WebAssembly, or null if none were. */
export function kernelFailure(): string | null {
  return loaded?.failure ?? null;
}

/** V8 reserves gigabytes of addresses for WebAssembly, which a limit of the process may forbid. */
export function createKernel(): Kernel {
  try {
    const module = new WebAssembly.Module(Buffer.from(kernelBase64, 'base64'));
    const { memory, multiply } = new WebAssembly.Instance(module).exports;
    return { multiply, failure: null, ...viewsOf(memory.buffer) };
  } catch (error) {
    const views = viewsOf(new ArrayBuffer(2 * VECTORS_AT));
    const { query, bytes, products } = views;
    const multiply: Kernel['multiply'] = (first, last, width, stride) => {
      for (let row = first; row <= last; row += stride) {
        let sum = 0;
        for (let at = 0; at < width; at++) sum = (sum + bytes[row + at]! * query[at]!) | 0;
        products[row >>> 2] = sum;
      }
    };
    return { multiply, failure: String(error), ...views };
  }
}

function viewsOf(buffer: ArrayBuffer) {
  return {
    query: new Int16Array(buffer),
    bytes: new Int8Array(buffer),
    products: new Int32Array(buffer),
    doubles: new Float64Array(buffer),
  };
}
