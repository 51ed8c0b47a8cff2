/**
 * Frees buffers immediately, such as those that the LevelDB binding allocates for values. V8 would
 * let them accumulate, and then collect the whole heap. A buffer that is transferred to a closed
 * port no longer has an owner.
 */
export function freeBuffers(values: readonly Uint8Array[]): void {
  if (values.length === 0) return;
  const { port1 } = new MessageChannel();
  port1.close();
  port1.postMessage(
    null,
    values.map(({ buffer }) => buffer as ArrayBuffer),
  );
}
