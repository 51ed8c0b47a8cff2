/** What an import has done, with the reason for each refused line. */
import type { Imported, Refusal } from '../../../src/features/http/shapes/imported.js';
import { count, plural } from '../../data/format.js';
import { Icon } from '../../parts/icon.js';

/** A string is the reason why the file was not imported, or not all of it. */
export type Result = Imported | string;

function Counts({ result }: { result: Imported }) {
  const rows = [
    ['text-ok', 'done', 'imported', result.set],
    ['quiet-text', 'info', 'skipped (already existed)', result.kept],
    ['quiet-text', 'info', 'skipped (expired)', result.expired],
    ['text-bad', 'not-done', 'rejected (see below)', result.refused],
    ['text-unknown', 'not-known', 'unknown (leader changed)', result.notKnown],
  ] as const;
  return (
    <div class="ends">
      {rows
        .filter(([, icon, , keys]) => keys > 0 || icon === 'done')
        .map(([tone, icon, text, keys]) => (
          <>
            <span class={tone}>
              <Icon name={icon} />
            </span>
            <span>{text}</span>
            <b>{count(keys)}</b>
          </>
        ))}
    </div>
  );
}

/** Lines that were refused for the same reason are one row, as after a wrong header. */
function rowsOf(
  refusals: readonly Refusal[],
): readonly (readonly [why: string, lines: number[]])[] {
  const rows = new Map<string, number[]>();
  for (const { line, why } of refusals) {
    const lines = rows.get(why);
    if (lines === undefined) rows.set(why, [line]);
    else lines.push(line);
  }
  return [...rows];
}

function Refusals({ refusals, refused }: { refusals: readonly Refusal[]; refused: number }) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must reach what scrolls.
    <section class="refusals" aria-label="Rejected lines" tabIndex={0}>
      <table class="table">
        <thead>
          <tr>
            <th class="w-who">Line or key</th>
            <th>Reason</th>
          </tr>
        </thead>
        <tbody>
          {rowsOf(refusals).map(([why, [first, ...others]]) => (
            <tr key={first}>
              <td>
                {count(first!)}
                {others.length > 0 && ` and ${count(others.length)} more`}
              </td>
              <td>{why}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {refused > refusals.length && (
        <p class="hint">{plural(refused - refusals.length, 'more line')} rejected.</p>
      )}
    </section>
  );
}

const isEmpty = ({ set, kept, expired, refused, notKnown }: Imported) =>
  set + kept + expired + refused + notKnown === 0;

export function ImportResult({ name, result }: { name: string; result: Result }) {
  return (
    <section aria-labelledby="result" aria-live="polite">
      <div class="in">
        <h2 id="result">{name}</h2>
        {typeof result === 'string' || isEmpty(result) ? (
          <p class="hint wrong">
            <Icon name="not-done" />
            {typeof result === 'string' ? result : 'The file contains no keys.'}
          </p>
        ) : (
          <Counts result={result} />
        )}
      </div>
      {typeof result !== 'string' && result.refused > 0 && <Refusals {...result} />}
    </section>
  );
}
