/**
 * Makes a double click or a held Enter key count as one press. The second press would repeat a
 * change, or hit a different button that has taken the place of the first.
 */

/** Buttons that only switch the view may be pressed as quickly as the user likes. */
const buttons = 'button:not([aria-expanded], [aria-pressed], [popovertarget]), a[download]';

function ignoreOn(selector: string, event: Event): void {
  if (!(event.target instanceof Element && event.target.closest(selector))) return;
  event.preventDefault();
  event.stopPropagation();
}

export function ignoreRepeatedPresses(): void {
  const early = { capture: true };
  addEventListener('click', (event) => event.detail > 1 && ignoreOn(buttons, event), early);
  addEventListener(
    'keydown',
    (event) => event.repeat && event.key === 'Enter' && ignoreOn(`${buttons}, input`, event),
    early,
  );
}
