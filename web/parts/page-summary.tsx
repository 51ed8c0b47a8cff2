/** The top of each page: one sentence about the current state, and what it means. */
import type { ComponentChildren } from 'preact';

export interface SaysProps {
  readonly title: ComponentChildren;
  readonly more?: ComponentChildren;
  /** True while the page waits for its first response. */
  readonly isLoading?: boolean;
  /** Buttons for the whole page. */
  readonly children?: ComponentChildren;
}

export function PageSummary({ title, more, isLoading = false, children }: SaysProps) {
  return (
    <div class="page-summary">
      <div>
        <h1>{title}</h1>
        {isLoading && <p>Loading…</p>}
        {more !== undefined && <p>{more}</p>}
      </div>
      {children}
    </div>
  );
}
