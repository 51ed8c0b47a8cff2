/**
 * Loaded into a node with `node --import`. It shifts the wall clock by the ms in the file that
 * SKEW_FILE names, which may change at any time.
 */

import { readFileSync } from 'node:fs';

const checkEveryMs = 20;
const file = process.env.SKEW_FILE;
const now = Date.now;
let skewMs = 0;
let lookedAtMs = Number.NEGATIVE_INFINITY;

function look(path: string): void {
  const at = performance.now();
  if (at - lookedAtMs < checkEveryMs) return;
  lookedAtMs = at;
  const text = readFileSync(path, 'utf8');
  // The file is empty while it is being written.
  if (text !== '') skewMs = Number(text);
}

if (file !== undefined) {
  Date.now = () => {
    look(file);
    return now() + skewMs;
  };
}
