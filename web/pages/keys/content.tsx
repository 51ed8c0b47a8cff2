/** Shows a value as text, JSON, an image or bytes. Its content is never run by the page. */
import type { ComponentChildren } from 'preact';
import { useMemo } from 'preact/hooks';
import { textOf } from '../../data/bytes.js';
import { imageTypeOf } from './formats.js';
import { isJson, laidOut, tokensOf } from './json.js';
import { textOfMsgpack } from './msgpack.js';
import { dump } from './shown-bytes.js';
import { shownBytesMax } from './value.js';

export type ShownAs = 'json' | 'text' | 'msgpack' | 'image' | 'hex';

/**
 * Characters that are invisible or change the direction of text, except line ends and those that
 * join emoji.
 */
const unseen = new RegExp(
  '([\\u0000-\\u0008\\u000b\\u000c\\u000e-\\u001f\\u007f-\\u009f' +
    '\\u202a-\\u202e\\u2066-\\u2069\\ufeff]|\\r(?!\\n))',
);

/** Replaces invisible characters by highlighted escapes. */
function visible(text: string): ComponentChildren {
  const parts = text.split(unseen);
  if (parts.length === 1) return text;
  return parts.map((part, at) =>
    at % 2 === 0 ? (
      part
    ) : (
      <span class="unseen" key={at}>
        {`\\u${part.charCodeAt(0).toString(16).padStart(4, '0')}`}
      </span>
    ),
  );
}

/** Returns the formats in which the value can be shown, the best one first. */
export function waysToShow(bytes: Uint8Array): readonly ShownAs[] {
  const text = textOf(bytes);
  if (text !== null) return isJson(text) ? ['json', 'text', 'hex'] : ['text', 'hex'];
  if (imageTypeOf(bytes) !== null) return ['image', 'hex'];
  return textOfMsgpack(bytes) === null ? ['hex'] : ['msgpack', 'hex'];
}

function Json({ text }: { text: string }) {
  return laidOut(tokensOf(text)).map((token, at) => (
    <span class={token.tone} key={at}>
      {visible(token.text)}
    </span>
  ));
}

/** An image in the address itself needs no other permission of the page than its icons. */
function addressOf(bytes: Uint8Array): string {
  let text = '';
  for (const byte of bytes) text += String.fromCharCode(byte);
  return `data:${imageTypeOf(bytes)};base64,${btoa(text)}`;
}

function Picture({ bytes }: { bytes: Uint8Array }) {
  const address = useMemo(() => addressOf(bytes), [bytes]);
  return (
    <div class="code picture">
      <img src={address} alt="Value content" />
    </div>
  );
}

/** Returns the text that can be copied. */
export function copiedText(bytes: Uint8Array, as: ShownAs): string {
  if (as === 'msgpack') return textOfMsgpack(bytes)!.text;
  return textOf(bytes) ?? dump(bytes);
}

export function Content({ bytes, as }: { bytes: Uint8Array; as: ShownAs }) {
  const shown = useMemo(() => {
    if (as === 'hex') return dump(bytes.subarray(0, shownBytesMax));
    if (as === 'msgpack') return <Json text={textOfMsgpack(bytes)?.text ?? ''} />;
    const text = textOf(bytes) ?? '';
    return as === 'json' ? <Json text={text} /> : visible(text);
  }, [bytes, as]);
  if (as === 'image') return <Picture bytes={bytes} />;
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, also with the keyboard.
    <pre class={as === 'text' ? 'code by-line' : 'code'} tabIndex={0}>
      {shown}
    </pre>
  );
}
