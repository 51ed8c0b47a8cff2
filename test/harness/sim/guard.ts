/**
 * Makes every source of time, timers and randomness of the process throw while a simulation runs,
 * because code that uses one could not be replayed. It is installed for one simulation at a time.
 */

interface Source {
  readonly owner: object;
  readonly name: string;
}

const sources: readonly Source[] = [
  { owner: Math, name: 'random' },
  { owner: Date, name: 'now' },
  { owner: performance, name: 'now' },
  { owner: process, name: 'hrtime' },
  { owner: globalThis, name: 'setTimeout' },
  { owner: globalThis, name: 'setInterval' },
  { owner: globalThis, name: 'setImmediate' },
];

/** Returns a function that restores everything. */
export function forbidRealTime(): () => void {
  const restore = [...sources.map(forbid), forbidNewDates()];
  return () => {
    for (const back of restore) back();
  };
}

function forbid(source: Source): () => void {
  const refuse = () => {
    throw new Error(`${source.name} was used inside a simulation`);
  };
  return replace(source, Object.assign(refuse, { bigint: refuse }));
}

/** Returns a function that restores the property. */
export function replace({ owner, name }: Source, value: unknown): () => void {
  const before = Object.getOwnPropertyDescriptor(owner, name);
  Object.defineProperty(owner, name, { value, configurable: true, writable: true });
  return () => {
    if (before === undefined) Reflect.deleteProperty(owner, name);
    else Object.defineProperty(owner, name, before);
  };
}

/** Dates with explicit arguments do not read the clock, so they are allowed. */
function forbidNewDates(): () => void {
  const real = globalThis.Date;
  globalThis.Date = new Proxy(real, {
    construct: (target, args) => {
      if (args.length === 0) throw new Error('new Date() was used inside a simulation');
      return Reflect.construct(target, args);
    },
  });
  return () => {
    globalThis.Date = real;
  };
}
