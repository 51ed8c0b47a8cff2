/** The Commands page: a command line for all commands that the user may run, with help. */
import type { RefObject } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { goTo, linkTo, usePlace } from '../data/route.js';
import { useStore } from '../data/store.js';
import { Dialog } from '../parts/dialog.js';
import { KeyNames } from '../parts/key-names.js';
import type { Question } from './commands/checks.js';
import { type Doc, docOf, docs, loadDocs } from './commands/docs.js';
import { Help } from './commands/help.js';
import { parse } from './commands/line.js';
import { Prompt } from './commands/prompt.js';
import { Replies } from './commands/replies.js';
import { send } from './commands/transcript.js';

interface OpenQuestion extends Question {
  readonly answer: (isWanted: boolean) => void;
}

function ConfirmDialog({ text, more, keys, action, answer }: OpenQuestion) {
  return (
    <Dialog title={text} onClose={() => answer(false)} onDo={() => answer(true)}>
      {keys !== undefined && <KeyNames keys={keys} />}
      {more !== undefined && <p>{more}</p>}
      <footer>
        <button class="btn" type="button" data-focus onClick={() => answer(false)}>
          Cancel
        </button>
        <button class="btn first removes" type="submit">
          {action}
        </button>
      </footer>
    </Dialog>
  );
}

/**
 * Returns the documentation of the command in the line. While the line is empty, it is that of the
 * previous command.
 */
function useDoc(line: string): Doc | null {
  const known = useStore(docs);
  const last = useRef<Doc | null>(null);
  const words = parse(line).words.map(({ bytes }) => new TextDecoder().decode(bytes));
  const doc = docOf(known, words);
  if (doc !== null) last.current = doc;
  return words.length === 0 ? last.current : doc;
}

/** What is typed into these stays there. */
const takers = 'input, textarea, select';

/**
 * Moves the focus to the command line when the user types, wherever the focus is. Otherwise the
 * letters of a command would run keyboard shortcuts.
 */
function useTypingInto(input: RefObject<HTMLInputElement | null>): void {
  useEffect(() => {
    const pressed = (event: KeyboardEvent) => {
      const { key, target, ctrlKey, metaKey, altKey } = event;
      const isText = key.length === 1 && key !== ' ' && !ctrlKey && !metaKey && !altKey;
      if (!isText || document.querySelector('dialog[open]') !== null) return;
      if (target instanceof Element && target.matches(takers)) return;
      event.stopPropagation();
      input.current?.focus();
    };
    addEventListener('keydown', pressed, { capture: true });
    return () => removeEventListener('keydown', pressed, { capture: true });
  }, []);
}

export function Commands() {
  const { words } = usePlace();
  const given = words.get('line');
  const db = /^\d{1,2}$/.test(words.get('db') ?? '') ? Number(words.get('db')) : 0;
  const [line, setLine] = useState('');
  const [openQuestion, setOpenQuestion] = useState<OpenQuestion | null>(null);
  const input = useRef<HTMLInputElement>(null);
  const before = useRef(Promise.resolve());
  useTypingInto(input);
  const doc = useDoc(line);
  const choose = (to: number) =>
    goTo(linkTo('commands', { db: to === 0 ? null : String(to) }), { replace: true });
  // Everything else works without the documentation.
  useEffect(() => void loadDocs().catch(() => {}), []);
  useEffect(() => {
    if (given !== null) {
      setLine(given);
      choose(db);
    }
    input.current!.focus();
  }, [given]);
  const latestQuestion = useRef<OpenQuestion | null>(null);
  latestQuestion.current = openQuestion;
  // If the user leaves the page, an open question counts as declined.
  useEffect(() => () => latestQuestion.current?.answer(false), []);
  const onQuestion = (question: Question) =>
    new Promise<boolean>((resolve) => {
      const answer = (isWanted: boolean) => {
        setOpenQuestion(null);
        resolve(isWanted);
      };
      setOpenQuestion({ ...question, answer });
    });
  // Commands run one after the other, in the order in which they were typed.
  const dbThen = useRef(db);
  dbThen.current = db;
  const onSelect = (to: number) => {
    choose(to);
    dbThen.current = to;
  };
  const run = (text: string) => {
    const sendNow = () => send(text, { db: dbThen.current, onSelect, onQuestion });
    before.current = before.current.then(sendNow);
  };
  return (
    <div class="console">
      <section aria-label="Command line">
        <h1 class="pane-title">Commands</h1>
        <Replies onCheck={run} />
        <Prompt
          line={line}
          db={db}
          doc={line === '' ? null : doc}
          input={input}
          onChange={setLine}
          onSend={() => {
            setLine('');
            run(line);
          }}
        />
      </section>
      <Help doc={doc} />
      {openQuestion !== null && <ConfirmDialog {...openQuestion} />}
    </div>
  );
}
