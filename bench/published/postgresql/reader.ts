/** One process of the fleet. It holds some accounts, and reports when each was invalidated. */
import { firstKeys, machineMs, openAccounts } from './accounts.js';

const [count, port, ...servers] = process.argv.slice(2);
const keys = firstKeys(Number(count));
const { cache, read } = await openAccounts(Number(port), servers);
await cache.caughtUp();
await read(keys);
const seenAtMs = new Map<string, number>();
cache.on('invalidate', (key) => seenAtMs.set(key, machineMs()));
process.on('disconnect', () => process.exit());
process.on('message', () => process.send!(keys.map((key) => seenAtMs.get(key) ?? null)));
process.send!('ready');
