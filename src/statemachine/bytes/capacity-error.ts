/** The error for a command that needs more of a fixed capacity than is left. */
import type { ReplySink } from '../../resp/reply-sink.js';

/**
 * Interrupts a command. Its message is the reply. The changes of a write are then undone
 * (within-capacity.ts).
 */
export class CapacityError extends Error {}

/** Returns the reply for a command that a capacity refuses. */
export function capacityText(cause: string): string {
  return `OOM command not allowed at the capacity of a node: ${cause}`;
}

export const noFreePage = capacityText('no page of memory is free; delete keys');

/** Returns the reply for a CapacityError, and throws any other error again. */
export function capacityErrorText(error: unknown): string {
  if (error instanceof CapacityError) return error.message;
  throw error;
}

/** Runs one step of collecting a read's result. If that hits a limit, it replies with the error. */
export function collectStep(
  steps: Iterator<void, void>,
  reply: Pick<ReplySink, 'error'>,
): 'more' | 'done' | 'refused' {
  try {
    return steps.next().done ? 'done' : 'more';
  } catch (error) {
    reply.error(capacityErrorText(error));
    return 'refused';
  }
}

/** Runs all steps. Returns false if it has replied with an error. */
export function collectAll(steps: Iterator<void, void>, reply: Pick<ReplySink, 'error'>): boolean {
  for (;;) {
    const outcome = collectStep(steps, reply);
    if (outcome !== 'more') return outcome === 'done';
  }
}
