/** The heap and the allocator of the process. */
export interface Heap {
  residentBytes(): number;
  objectBytes(): number;
  bufferBytes(): number;
  /** Whether bufferBytes() includes resizable buffers, as from Node.js 24 on. */
  readonly countsResizableBuffers: boolean;
  youngSpaceBytes(): number;
  /** The total since the start of the process. */
  pageFaults(): number;
  /** Returns the share of the time since the last call for which the event loop has worked. */
  utilization(): number;
  collectYoung(): void;
  collect(): void;
  /** Also returns the free pages of the heap to the system, which takes longer. */
  collectAndShrink(): void;
  collectInSteps(): Promise<unknown>;
  /** Frees a buffer without a collection. All views of it become empty. */
  readonly free: (buffer: ArrayBuffer) => void;
  /** Returns the pages of freed buffers to the system. */
  trimAllocator(): void;
  letYoungSpaceGrow(mayGrow: boolean): void;
  /** Spares the collections that V8 would start only because buffers have grown. */
  letBuffersGrow(mayGrow: boolean): void;
  keepReleasedMemory(): void;
}
