/** Lines of a history: a read, a write after it, and a read that misses this write. */
export const operation = { id: 0, p: 0, k: 'x', f: 'read', call: 0, ret: 1, st: 'ok', r: null };
export const stale = { ...operation, id: 2, call: 4, ret: 5 };
export const write = { id: 1, p: 0, k: 'x', f: 'write', a: '1', call: 2, ret: 3, st: 'ok' };
