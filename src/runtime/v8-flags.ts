/**
 * Every V8 flag that a node sets at run time. The entry point loads this file before the rest of
 * the program, so it must not import other modules of ours.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

/**
 * How much the heap may grow before V8's next full collection. V8 includes buffers in that growth.
 * A node's heap is small and all its entries pass through buffers, so with the default, V8 would
 * mark the whole heap seven times per second under load.
 */
const heapGrowingPercent = 100;
/**
 * The same setting while data is being loaded. Most buffers allocated then stay in use, so a
 * collection would free little.
 */
const loadingHeapGrowingPercent = 900;
/**
 * How much bytecode V8 may inline into one function, twice its default. A command passes through
 * many small functions, and with the default, the keyspace's record accessors aren't inlined.
 */
const inlinedBytesMax = 1840;

/** Call this before the node's code and data are loaded. */
export function tuneForLoading(): void {
  setFlagsFromString(`--heap-growing-percent=${loadingHeapGrowingPercent}`);
  setFlagsFromString(`--max-inlined-bytecode-size-cumulative=${inlinedBytesMax}`);
}

/** Call this once the data is loaded. */
export function tuneForServing(): void {
  setFlagsFromString(`--heap-growing-percent=${heapGrowingPercent}`);
}

/** Defines the global `gc` in contexts that are created after this call. */
export function exposeGc(): void {
  setFlagsFromString('--expose-gc');
}

/** The young generation's maximum size is fixed at startup, but its growth factor can change. */
export function letYoungSpaceGrow(mayGrow: boolean): void {
  setFlagsFromString(`--semi-space-growth-factor=${mayGrow ? 2 : 1}`);
}

export function freezeYoungSpace(): void {
  letYoungSpaceGrow(false);
}

/**
 * Creates Heap.letBuffersGrow(). Node.js 24's V8 marks the heap whenever buffers, including the
 * keyspace's, have grown by 64 MiB. A flag that older versions lack lets them grow in proportion to
 * the heap instead. We turn it off well before buffers reach twice the heap limit, beyond which it
 * causes even more collections.
 */
export function createBufferGrowthSwitch(): (mayGrow: boolean) => void {
  if (!process.versions.v8.startsWith('13.')) return () => {};
  const bytesMax = 1.5 * getHeapStatistics().heap_size_limit;
  let isOn = false;
  return (mayGrow) => {
    if (isOn === (mayGrow && getHeapStatistics().external_memory < bytesMax)) return;
    isOn = !isOn;
    setFlagsFromString(`--${isOn ? '' : 'no-'}external-memory-accounted-in-global-limit`);
  };
}
