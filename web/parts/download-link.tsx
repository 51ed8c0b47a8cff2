/** A link that saves a node's response as a file, even after the console has failed over. */
import type { ComponentChildren } from 'preact';
import { hasFailedOver, ResponseError, read } from '../data/api.js';
import { pathAt } from '../data/chosen-shard.js';
import { showNote } from '../data/notes.js';

export interface Download {
  readonly path: string;
  /** The name of the file. */
  readonly name: string;
  readonly shard?: string | null;
}

/** An export may have to scan all keys before it responds. */
const startMsMax = 60_000;
/** How long the browser gets to start saving a file before we release it. */
const savingMs = 60_000;

/** Nodes refuse links from other nodes' pages, so the page has to fetch the file itself. */
async function fetchAndSave({ path, name, shard = null }: Download): Promise<void> {
  showNote('done', `Downloading ${name}…`, 'Keep this page open until the file is saved.');
  try {
    const options = { shard, isStream: true, msMax: startMsMax, cache: 'no-store' } as const;
    const href = URL.createObjectURL(await (await read(path, options)).blob());
    Object.assign(document.createElement('a'), { href, download: name }).click();
    setTimeout(() => URL.revokeObjectURL(href), savingMs);
  } catch (error) {
    const why = error instanceof ResponseError ? error.message : 'The transfer was interrupted.';
    showNote('not-done', `Couldn't download ${name}`, why);
  }
}

interface DownloadLinkProps extends Download {
  readonly look?: string;
  /** Names a link that only shows an icon. */
  readonly label?: string;
  readonly children: ComponentChildren;
}

export function DownloadLink({ look, label, children, ...download }: DownloadLinkProps) {
  const { path, name, shard = null } = download;
  return (
    <a
      class={look}
      href={pathAt(path, shard)}
      download={name}
      aria-label={label}
      title={label}
      onClick={(event) => {
        if (!hasFailedOver()) return;
        event.preventDefault();
        void fetchAndSave(download);
      }}
    >
      {children}
    </a>
  );
}
