/**
 * The input field, with earlier lines by arrow keys, completion by Tab, and the syntax of the
 * command.
 */
import type { RefObject } from 'preact';
import { useState } from 'preact/hooks';
import { session } from '../../data/session.js';
import { useStore } from '../../data/store.js';
import { Icon } from '../../parts/icon.js';
import { completions } from './complete.js';
import type { Doc } from './docs.js';
import { earlier } from './history.js';
import { parse } from './line.js';
import { argumentAt, syntaxOf } from './syntax.js';

/** Returns the words after the name of the command. The last one may be incomplete. */
function argumentsIn(line: string, { name }: Doc): readonly string[] {
  const words = parse(line).words.map(({ bytes }) => new TextDecoder().decode(bytes));
  if (/\s$/.test(line)) words.push('');
  return words.slice(name.split(' ').length);
}

/** Scrolls to the current part, as long texts do not fit. */
function scrollToPart(element: HTMLElement | null): void {
  element?.scrollIntoView({ block: 'nearest' });
}

function Parts({ texts, at }: { texts: readonly string[]; at: number }) {
  return (
    <>
      {texts.map((text, index) =>
        index === at ? (
          <b key={text} ref={scrollToPart}>
            {text}
          </b>
        ) : (
          <span key={text}>{text}</span>
        ),
      )}
    </>
  );
}

function Syntax({ doc, line }: { doc: Doc; line: string }) {
  const given = argumentsIn(line, doc);
  const at = given.length === 0 ? -1 : argumentAt(doc, given);
  return (
    <>
      <span>{doc.name}</span>
      <Parts texts={doc.parts.map(syntaxOf)} at={at} />
    </>
  );
}

interface Choice {
  readonly lines: readonly string[];
  readonly at: number;
}

const none: Choice = { lines: [], at: 0 };
const lastWord = (line: string) => line.slice(parse(line).words.at(-1)?.start).trimEnd();

export interface PromptProps {
  readonly line: string;
  readonly db: number;
  readonly doc: Doc | null;
  readonly input: RefObject<HTMLInputElement | null>;
  readonly onChange: (line: string) => void;
  readonly onSend: () => void;
}

export function Prompt({ line, db, doc, input, onChange, onSend }: PromptProps) {
  const now = useStore(session);
  const [back, setBack] = useState(0);
  const [choice, setChoice] = useState(none);
  const [wrong, setWrong] = useState<string | null>(null);
  const put = (text: string, from = 0) => {
    setBack(from);
    setWrong(null);
    onChange(text);
  };
  const complete = async (step: number) => {
    const { lines, at } = choice;
    if (lines[at] === line) {
      const next = (at + step + lines.length) % lines.length;
      setChoice({ lines, at: next });
      return put(lines[next]!);
    }
    const commands = now.kind === 'in' ? now.me.commands : [];
    // Without a response there are no completions.
    const found = await completions(line, commands, db).catch(() => []);
    if (input.current?.value !== line || found.length === 0) return;
    setChoice({ lines: found, at: 0 });
    put(found[0]!);
  };
  const keys: Readonly<Record<string, (event: KeyboardEvent) => void>> = {
    ArrowUp: () => {
      const text = earlier(back + 1);
      if (text !== null) put(text, back + 1);
    },
    ArrowDown: () => put(back > 1 ? (earlier(back - 1) ?? '') : '', Math.max(0, back - 1)),
    Escape: () => put(''),
    Tab: ({ shiftKey }) => void complete(shiftKey ? -1 : 1),
  };
  const pressed = (event: KeyboardEvent) => {
    const run = keys[event.key];
    // In an empty line, Tab moves the focus as usual.
    if (run === undefined || (event.key === 'Tab' && line === '')) return;
    event.preventDefault();
    run(event);
  };
  const isChoosing = choice.lines.length > 1 && choice.lines[choice.at] === line;
  return (
    <form
      class="prompt"
      onSubmit={(event) => {
        event.preventDefault();
        const { words, wrong: why } = parse(line);
        setWrong(why);
        setBack(0);
        if (why === null && words.length > 0) onSend();
      }}
    >
      <p class="args" aria-live="polite">
        {wrong !== null && (
          <span class="wrong">
            <Icon name="not-done" /> {wrong}
          </span>
        )}
        {wrong === null && isChoosing && (
          <Parts texts={choice.lines.map(lastWord)} at={choice.at} />
        )}
        {wrong === null && !isChoosing && doc !== null && <Syntax doc={doc} line={line} />}
      </p>
      <label>
        {db === 0 ? '›' : `${db} ›`}
        <span class="sr">{db === 0 ? 'Command' : `Command in database ${db}`}</span>
        <input
          ref={input}
          value={line}
          autocomplete="off"
          spellcheck={false}
          autocapitalize="none"
          enterkeyhint="send"
          onInput={({ currentTarget }) => put(currentTarget.value)}
          onKeyDown={pressed}
        />
      </label>
      <p class="hint only-wide">
        <kbd>↑</kbd> history &ensp; <kbd>Tab</kbd> autocomplete &ensp; <kbd>Esc</kbd> clear
      </p>
    </form>
  );
}
