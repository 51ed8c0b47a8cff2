/**
 * Every V8 flag that a node sets at run time. The entry point loads this file before the rest of
 * the program, so it must not import other modules of ours.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

/**
 * How much V8 lets the heap grow before it marks all of it. V8 includes the buffers that objects
 * refer to. The heap of a node is small and its entries pass through buffers, so with the default
 * V8 would mark it seven times per second under load.
 */
const heapGrowingPercent = 100;
/**
 * The same until the data is loaded. Most buffers of that time stay, so marking the heap finds
 * little that can be released.
 */
const loadingHeapGrowingPercent = 900;
/**
 * How much bytecode V8 may inline into one function, which is twice its default. A command passes
 * through many small functions, and with the default the accesses to records remain calls.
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

/** The maximum size is fixed when the process starts, but V8 reads this factor each time. */
export function letYoungSpaceGrow(mayGrow: boolean): void {
  setFlagsFromString(`--semi-space-growth-factor=${mayGrow ? 2 : 1}`);
}

/**
 * The V8 of Node.js 24 marks the heap whenever buffers have grown by 64 MiB, and it counts those of
 * the keyspace. With a flag, which older versions do not know, they may grow as the heap does. That
 * ends well before twice the limit of the heap, from where the flag causes even more collections.
 */
export function buffersSwitch(): (mayGrow: boolean) => void {
  if (!process.versions.v8.startsWith('13.')) return () => {};
  const bytesMax = 1.5 * getHeapStatistics().heap_size_limit;
  let isOn = false;
  return (mayGrow) => {
    if (isOn === (mayGrow && getHeapStatistics().external_memory < bytesMax)) return;
    isOn = !isOn;
    setFlagsFromString(`--${isOn ? '' : 'no-'}external-memory-accounted-in-global-limit`);
  };
}
