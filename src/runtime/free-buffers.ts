/**
 * Frees buffers immediately, such as those that the LevelDB binding allocates for values. V8 would
 * let them accumulate, and then collect the whole heap. The trick is to transfer them to a closed
 * MessagePort, which detaches them and drops their memory. All views of them become empty.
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
