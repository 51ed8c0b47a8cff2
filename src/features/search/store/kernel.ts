/**
 * Loads the SIMD dot product in kernel.wat, with a JavaScript fallback. To update the bytes below,
 * run the kernel's test, which assembles that file and prints them.
 */

export const kernelBase64 =
  'AGFzbQEAAAABCAFgBH9/f38AAwIBAAUEAQECAgcVAgZtZW1vcnkCAAhtdWx0aXBseQAACr4BAbsBAgN/AXsDQCAAIQQg' +
  'ACACaiEFQQAhBv0MAAAAAAAAAAAAAAAAAAAAACEHA0AgBP0BAwAgBv0ABAD9ugEgBP0BAwggBv0ABBD9ugH9rgEgBP0B' +
  'AxAgBv0ABCD9ugEgBP0BAxggBv0ABDD9ugH9rgH9rgEgB/2uASEHIAZBwABqIQYgBEEgaiEEIAQgBUkNAAsgACAH/RsA' +
  'IAf9GwFqIAf9GwIgB/0bA2pqNgIAIAAgA2ohACAAIAFNDQALCw==';

/** Node.js's type definitions don't include WebAssembly. */
declare const WebAssembly: {
  Module: new (bytes: Uint8Array) => object;
  Instance: new (
    module: object,
  ) => {
    exports: { memory: { buffer: ArrayBuffer }; multiply: Kernel['multiply'] };
  };
};

/**
 * The byte offset in the kernel's memory to which stored vectors are copied. The query vector
 * starts at offset 0, and fits below this one even with the most dimensions allowed.
 */
export const VECTORS_AT = 65_536;

/** All searches share the kernel's memory, so its contents don't survive a yield. */
export interface Kernel {
  /**
   * Computes the dot product of `query` with each vector from byte offset `first` to `last`, which
   * are `stride` bytes apart and have `width` components. Each result overwrites its vector's
   * start.
   */
  readonly multiply: (first: number, last: number, width: number, stride: number) => void;
  /** Why WebAssembly couldn't be loaded, or null if it was. */
  readonly failure: string | null;
  /**
   * These four are views of the same memory. They give access to the query vector's components, the
   * stored vectors' components, the results, and the scale and norms that follow each vector.
   */
  readonly query: Int16Array;
  readonly bytes: Int8Array;
  readonly products: Int32Array;
  readonly doubles: Float64Array;
}

let loaded: Kernel | null = null;

/** Loads the kernel on first use, so a node that never searches vectors doesn't compile it. */
export function loadKernel(): Kernel {
  loaded ??= createKernel();
  return loaded;
}

/** Returns why the JavaScript fallback is in use, or null if it isn't. */
export function kernelFailure(): string | null {
  return loaded?.failure ?? null;
}

/** V8 reserves gigabytes of address space for WebAssembly, which fails under `ulimit -v`. */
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
