/**
 * Reports background errors, which don't belong to any call, as events. An outage causes hundreds
 * of them, so each error is only reported once until the cluster responds again.
 */
import { isOutage } from './connect/outcome.js';

export class ErrorReporter {
  private readonly reported = new Set<string>();

  constructor(private readonly emit: (error: Error) => void) {}

  report(error: Error): void {
    const kind = isOutage(error) ? 'outage' : error.message;
    if (this.reported.has(kind)) return;
    this.reported.add(kind);
    this.emit(error);
  }

  /** Called when the feed has received an answer. */
  recovered(): void {
    this.reported.clear();
  }
}
