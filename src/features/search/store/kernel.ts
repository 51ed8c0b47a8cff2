/** Loads the WebAssembly of kernel.wat. Its test assembles that file, and prints the new bytes. */

export const kernelBase64 =
  'AGFzbQEAAAABBwFgAn9/AX8DAgEABQQBAQICBxACBm1lbW9yeQIAA2RvdAAACoUBAYIBAgF/AXsDQCAA/QEDACAC/QAE' +
  'AP26ASAA/QEDCCAC/QAEEP26Af2uASAA/QEDECAC/QAEIP26ASAA/QEDGCAC/QAEMP26Af2uAf2uASAD/a4BIQMgAkHA' +
  'AGohAiAAQSBqIQAgACABSQ0ACyAD/RsAIAP9GwFqIAP9GwIgA/0bA2pqCw==';

/** The types of Node.js do not describe this. */
declare const WebAssembly: {
  Module: new (bytes: Uint8Array) => object;
  Instance: new (
    module: object,
  ) => {
    exports: { memory: { buffer: ArrayBuffer }; dot: Kernel['dot'] };
  };
};

/** The address for stored vectors. The longest query ends before it. */
export const VECTORS_AT = 65_536;

/** All searches share its memory, so nothing in it is valid after a pause. */
export interface Kernel {
  readonly dot: (at: number, end: number) => number;
  readonly query: Int16Array;
  readonly bytes: Int8Array;
  readonly doubles: Float64Array;
}

let loaded: Kernel | null = null;

/** A node that searches no vectors compiles nothing. */
export function loadKernel(): Kernel {
  if (loaded !== null) return loaded;
  const module = new WebAssembly.Module(Buffer.from(kernelBase64, 'base64'));
  const { memory, dot } = new WebAssembly.Instance(module).exports;
  const { buffer } = memory;
  const [query, bytes] = [new Int16Array(buffer), new Int8Array(buffer)];
  loaded = { dot, query, bytes, doubles: new Float64Array(buffer) };
  return loaded;
}
