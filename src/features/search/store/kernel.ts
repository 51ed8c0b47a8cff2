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
  readonly query: Int16Array;
  readonly bytes: Int8Array;
  readonly products: Int32Array;
  readonly doubles: Float64Array;
}

let loaded: Kernel | null = null;

/** A node that searches no vectors compiles nothing. */
export function loadKernel(): Kernel {
  if (loaded !== null) return loaded;
  const module = new WebAssembly.Module(Buffer.from(kernelBase64, 'base64'));
  const { memory, multiply } = new WebAssembly.Instance(module).exports;
  const { buffer } = memory;
  const [query, bytes] = [new Int16Array(buffer), new Int8Array(buffer)];
  loaded = {
    multiply,
    query,
    bytes,
    products: new Int32Array(buffer),
    doubles: new Float64Array(buffer),
  };
  return loaded;
}
