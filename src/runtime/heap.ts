/** Measures and controls V8's heap and the system's allocator. Tests substitute a fake. */
export interface Heap {
  residentBytes(): number;
  /** The used size of V8's heap. */
  objectBytes(): number;
  /** The memory that V8 tracks outside its heap, such as the contents of buffers. */
  bufferBytes(): number;
  /** Whether bufferBytes() includes resizable buffers, as it does since Node.js 24. */
  readonly countsResizableBuffers: boolean;
  /** The size of the young generation, including its unused part. */
  youngSpaceBytes(): number;
  /** The number of minor page faults since the process started. */
  pageFaults(): number;
  /** Returns the fraction of the time since the last call that the event loop was busy. */
  utilization(): number;
  collectYoung(): void;
  collect(): void;
  /** Like collect(), but also returns the heap's free pages to the system, which takes longer. */
  collectAndShrink(): void;
  /** Runs an incremental collection, which is interleaved with other work. */
  collectInSteps(): Promise<unknown>;
  /** Frees a buffer without a collection. All views of it become empty. */
  readonly free: (buffer: ArrayBuffer) => void;
  /** Returns the pages of freed buffers to the system. */
  trimAllocator(): void;
  letYoungSpaceGrow(mayGrow: boolean): void;
  /** Avoids the collections that V8 would start only because buffer memory has grown. */
  letBuffersGrow(mayGrow: boolean): void;
  /** Makes glibc keep large freed buffers for reuse, instead of returning them to the system. */
  keepReleasedMemory(): void;
  /** Makes glibc keep only a few MiB of them. After this, keepReleasedMemory() has no effect. */
  limitReleasedMemory(): void;
}
