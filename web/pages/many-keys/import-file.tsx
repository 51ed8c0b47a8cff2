/** Sets the keys of a file, and lists each refused line with its reason. */
import { useRef, useState } from 'preact/hooks';
import { change, type Outcome } from '../../data/api.js';
import { size } from '../../data/format.js';
import { Bar } from '../../parts/bar.js';
import { CodeExamples } from '../../parts/code-examples.js';
import { Icon } from '../../parts/icon.js';
import { ImportResult, type Result } from './import-result.js';

/** A node accepts a file of any size while it arrives. */
const importMsMax = 24 * 3_600_000;

const examples = [
  ['CSV (from a spreadsheet)', 'key,value,ttl\nuser:1,Ann,\nuser:2,Bob,600'],
  ['JSON (from an export)', '{"key": "user:1", "value": "Ann", "ttlMs": null}'],
] as const;

/** The last file. The result is null while the file is imported. */
interface Sent {
  readonly file: File;
  readonly result: Result | null;
  readonly sentBytes: number;
}

/** The keys are set while the file arrives, so this is the progress of the import too. */
function Progress({ file, sentBytes }: Sent) {
  const share = file.size === 0 ? 1 : Math.min(1, sentBytes / file.size);
  return (
    <div class="progress">
      <Bar parts={[{ share, tone: 'accent' }]} />
      <p class="hint">
        {file.name}: {size(Math.min(sentBytes, file.size))} of {size(file.size)} sent,{' '}
        {Math.floor(share * 100)}%{share === 1 && '. Writing the remaining keys…'}
      </p>
    </div>
  );
}

async function resultOf(outcome: Outcome): Promise<Result> {
  if (outcome.kind === 'done') return outcome.response.json();
  if (outcome.kind === 'not-done') return outcome.why;
  return `${outcome.why} Some keys may have been imported. Import the file again to add the rest.`;
}

export function ImportFile({ db }: { db: string }) {
  const input = useRef<HTMLInputElement>(null);
  const [isReplacing, setReplacing] = useState(false);
  const [sent, setSent] = useState<Sent | null>(null);
  const isBusy = sent !== null && sent.result === null;
  const send = async (file: File) => {
    setSent({ file, result: null, sentBytes: 0 });
    const onSent = (sentBytes: number) => setSent({ file, result: null, sentBytes });
    const path = `v1/import?db=${db}${isReplacing ? '&replace' : ''}`;
    const outcome = await change('POST', path, { body: file, msMax: importMsMax, onSent });
    setSent({ file, result: await resultOf(outcome), sentBytes: file.size });
  };
  return (
    <>
      <div class="in">
        <label class="check">
          <input
            type="checkbox"
            checked={isReplacing}
            onChange={({ currentTarget }) => setReplacing(currentTarget.checked)}
          />
          <span>Overwrite existing keys</span>
        </label>
        <div class="acts-line">
          <button
            class="btn first"
            type="button"
            disabled={isBusy}
            onClick={() => input.current!.click()}
          >
            <Icon name="up" />
            {isBusy ? 'Importing…' : 'Choose a file…'}
          </button>
        </div>
        {isBusy && <Progress {...sent} />}
        <input
          ref={input}
          type="file"
          hidden
          aria-label="File to import"
          onChange={({ currentTarget }) => {
            const [file] = currentTarget.files!;
            // Without this, the same file could not be chosen again.
            currentTarget.value = '';
            if (file !== undefined) void send(file);
          }}
        />
      </div>
      {sent !== null && sent.result !== null ? (
        <ImportResult name={sent.file.name} result={sent.result} />
      ) : (
        <CodeExamples all={examples} />
      )}
    </>
  );
}
