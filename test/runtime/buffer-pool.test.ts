import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { compiledUrl } from '../harness/processes/shared/compiled.js';

it('a small buffer keeps about 8 KiB in memory, whatever pool size Node.js starts with', () => {
  const program = `
    import { processHeap } from ${JSON.stringify(compiledUrl('src/runtime/process-heap.js'))};
    Buffer.poolSize = 65_536;
    processHeap(console);
    const buffers = Array.from({ length: 1000 }, () => Buffer.allocUnsafe(100));
    console.log(buffers.at(-1).buffer.byteLength);`;
  const printed = execFileSync(process.execPath, ['--input-type=module', '-e', program]);
  expect(Math.round(Number(printed) / 1024)).toBe(8);
});
