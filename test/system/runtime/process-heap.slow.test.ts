/** What a node does to V8 before it serves clients. */
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';

it('has V8 expect freed buffers from the start, and not only after a snapshot', () => {
  const file = new URL('../../../dist/src/runtime/process-heap.js', import.meta.url);
  const traceOf = (call: string) =>
    execFileSync(process.execPath, [
      '--trace-protector-invalidation',
      '-e',
      `import(${JSON.stringify(file)}).then(${call})`,
    ]).toString();
  expect(traceOf('() => {}')).not.toContain('ArrayBufferDetaching');
  expect(traceOf('({ processHeap }) => processHeap(console)')).toContain('ArrayBufferDetaching');
});
