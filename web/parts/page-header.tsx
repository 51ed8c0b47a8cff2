/** The top of each page: its name and buttons, and a warning if its data is stale or partial. */
import type { ComponentChildren } from 'preact';
import { noResponse } from '../data/api.js';
import { clock, joined } from '../data/format.js';
import type { Polled } from '../data/poll.js';
import { reasonIn } from '../data/shards.js';
import { Icon } from './icon.js';

export interface PageHeaderProps {
  readonly title: string;
  readonly description?: ComponentChildren;
  /** The request that provides the page's data. */
  readonly source?: Pick<Polled<unknown>, 'value' | 'asOf' | 'refusal' | 'isLive'>;
  /** Nodes that didn't contribute to the data. */
  readonly silent?: readonly string[] | undefined;
  /** Buttons for the whole page. */
  readonly children?: ComponentChildren;
}

function DataNote({ title, text }: { title: string; text: string }) {
  return (
    <div class="note unknown" role="status">
      <Icon name="not-known" />
      <p>
        <b>{title}</b> {text}
      </p>
    </div>
  );
}

function DataStatus({ source, silent = [] }: PageHeaderProps) {
  if (source !== undefined) {
    const { value, asOf, refusal, isLive } = source;
    const error = isLive ? refusal : noResponse;
    if (value === null && error === null) return <p class="quiet-text">Loading…</p>;
    if (error !== null) {
      const title = value === null ? "Couldn't load data." : `Showing data from ${clock(asOf)}.`;
      return <DataNote title={title} text={reasonIn(error)} />;
    }
  }
  if (silent.length === 0) return null;
  return <DataNote title="Partial data." text={`No response from ${joined(silent)}.`} />;
}

export function PageHeader(props: PageHeaderProps) {
  const { title, description, children } = props;
  return (
    <>
      <div class="page-header">
        <div>
          <h1>{title}</h1>
          {description !== undefined && <p>{description}</p>}
        </div>
        {children}
      </div>
      <DataStatus {...props} />
    </>
  );
}
