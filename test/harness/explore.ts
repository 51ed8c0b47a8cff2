/** Visits every state of a model, breadth first, so that a fault comes with a shortest trace. */
import { hash } from 'node:crypto';

export interface Model<State> {
  /** States are plain JSON, and equal if their texts are. */
  readonly start: State;
  /** Returns the steps that are possible, each with the state after it. */
  steps(state: State): Iterable<readonly [label: string, next: State]>;
  fault(state: State): string | null;
  /**
   * Returns whether the system takes this step by itself. A state that no such step changes is at
   * rest. From every state, these steps alone must be able to reach one.
   */
  isProgress(label: string): boolean;
  faultAtRest(state: State): string | null;
}

export interface Explored {
  readonly states: number;
  /** The first fault and the steps that lead to it, or null. */
  readonly fault: string | null;
}

export function explore<State>(model: Model<State>): Explored {
  const numbers = new Map<string, number>();
  const ways: (readonly [parent: number, label: string])[] = [];
  /** For each state, those from which a step of progress leads to it. */
  const sources: number[][] = [];
  const waiting: string[] = [];
  const resting = new Set<number>();
  const visit = (state: State, parent: number, label: string) => {
    const text = JSON.stringify(state);
    const key = hash('md5', text, 'base64');
    if (!numbers.has(key)) {
      numbers.set(key, ways.length);
      ways.push([parent, label]);
      sources.push([]);
      waiting.push(text);
    }
    return numbers.get(key)!;
  };
  const found = (fault: string, number: number): Explored => {
    const trace: string[] = [];
    for (let at = number; at > 0; at = ways[at]![0]) trace.unshift(ways[at]![1]);
    return { states: ways.length, fault: `${fault}: ${trace.join('; ')}` };
  };
  visit(model.start, -1, '');
  for (let number = 0; number < ways.length; number++) {
    const state: State = JSON.parse(waiting[number]!);
    waiting[number] = '';
    let isAtRest = true;
    for (const [label, next] of model.steps(state)) {
      const target = visit(next, number, label);
      if (target === number || !model.isProgress(label)) continue;
      isAtRest = false;
      sources[target]!.push(number);
    }
    const fault = model.fault(state) ?? (isAtRest ? model.faultAtRest(state) : null);
    if (fault !== null) return found(fault, number);
    if (isAtRest) resting.add(number);
  }
  // The loop also visits the states that it adds.
  for (const number of resting) for (const source of sources[number]!) resting.add(source);
  const stuck = ways.findIndex((_, number) => !resting.has(number));
  return stuck < 0 ? { states: ways.length, fault: null } : found('it never comes to rest', stuck);
}
