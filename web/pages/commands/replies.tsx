/**
 * The commands that were sent, and their replies as redis-cli prints them. Everything is shown as
 * text.
 */
import { useEffect, useRef, useState } from 'preact/hooks';
import type { CommandReply } from '../../../src/features/http/shapes/command.js';
import { shown } from '../../data/bytes.js';
import { bytesOfWord } from '../../data/command.js';
import { count, size, took } from '../../data/format.js';
import { linkTo } from '../../data/route.js';
import { useStore } from '../../data/store.js';
import { Icon } from '../../parts/icon.js';
import { quoted } from './line.js';
import { type Entry, type Result, transcript } from './transcript.js';

/** Maximum number of characters and items that are shown until the user requests more. */
const charsMax = 4000;
const itemsMax = 100;
const itemsMore = 1000;

function textOf(reply: Exclude<CommandReply, readonly CommandReply[]>): string {
  if (reply === null) return '(nil)';
  if (typeof reply === 'string' || 'base64' in reply) return quoted(bytesOfWord(reply));
  if ('status' in reply) return shown(reply.status);
  return 'integer' in reply ? `(integer) ${reply.integer}` : `(error) ${shown(reply.error)}`;
}

function Text({ text }: { text: string }) {
  const [isWhole, setWhole] = useState(false);
  if (isWhole || text.length <= charsMax) return <>{text}</>;
  return (
    <>
      {text.slice(0, charsMax)}…{' '}
      <button class="link" type="button" onClick={() => setWhole(true)}>
        Show all {count(text.length)} characters
      </button>
    </>
  );
}

function List({ items }: { items: readonly CommandReply[] }) {
  const [most, setMost] = useState(itemsMax);
  const left = items.length - most;
  return (
    <>
      <ol>
        {items.slice(0, most).map((item, at) => (
          <li key={at}>
            <Reply reply={item} />
          </li>
        ))}
      </ol>
      {left > 0 && (
        <button class="link" type="button" onClick={() => setMost(most + itemsMore)}>
          Show {left > itemsMore ? `${count(itemsMore)} more of` : 'the other'} {count(left)}
        </button>
      )}
    </>
  );
}

const isList = (reply: CommandReply): reply is readonly CommandReply[] => Array.isArray(reply);

function Reply({ reply }: { reply: CommandReply }) {
  if (!isList(reply)) return <Text text={textOf(reply)} />;
  return reply.length === 0 ? <>(empty array)</> : <List items={reply} />;
}

const linesOf = (text: string) => text.trimEnd().split(/\r?\n/).map(shown).join('\n');

function Answered({ answer: { reply, bytes }, isLines }: Extract<Result, { kind: 'done' }>) {
  if (reply === undefined) {
    return (
      <p class="got">
        <span class="say">
          Done. The reply ({size(bytes)}) is too large to show. Use SCAN or GETRANGE to read it in
          parts.
        </span>
      </p>
    );
  }
  return (
    <div class="got">
      {isLines && typeof reply === 'string' ? (
        <Text text={linesOf(reply)} />
      ) : (
        <Reply reply={reply} />
      )}
    </div>
  );
}

const subscribes = /SUBSCRIBE$|^MONITOR$/;

function Outcome({ result, onCheck }: { result: Result; onCheck: (line: string) => void }) {
  switch (result.kind) {
    case 'running':
      return <p class="got">…</p>;
    case 'done':
      return <Answered {...result} />;
    case 'not-done':
      return (
        <p class="got bad">
          <Icon name="not-done" /> {shown(result.why)}
          <span class="say">
            The command failed.{' '}
            {subscribes.test(result.name) && (
              <>
                To watch keys change, use the <a href={linkTo('changes')}>Changes</a> page.
              </>
            )}
          </span>
        </p>
      );
    case 'not-known': {
      const { checkLine } = result;
      return (
        <p class="got unknown">
          <Icon name="not-known" /> {shown(result.why)}
          <span class="say">
            Result unknown: the command may or may not be applied.{' '}
            {checkLine !== null && (
              <button class="link" type="button" onClick={() => onCheck(checkLine)}>
                Check key
              </button>
            )}
          </span>
        </p>
      );
    }
    case 'not-sent':
      return (
        <p class="got">
          <span class="say">
            <b>{result.why}</b> {result.more}
          </span>
        </p>
      );
  }
}

function timeOf({ ms, result }: Entry): string {
  if (result.kind === 'not-sent') return 'not sent';
  return ms === null ? '' : took(ms);
}

export function Replies({ onCheck }: { onCheck: (line: string) => void }) {
  const entries = useStore(transcript);
  const element = useRef<HTMLDivElement>(null);
  useEffect(() => {
    element.current!.scrollTop = element.current!.scrollHeight;
  }, [entries]);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it.
    <div class="replies" role="log" aria-label="Replies" tabIndex={0} ref={element}>
      {entries.map((entry) => (
        <div key={entry.id}>
          <p class="sent">
            <bdi>{shown(entry.line)}</bdi>
            <small>{timeOf(entry)}</small>
          </p>
          <Outcome result={entry.result} onCheck={onCheck} />
        </div>
      ))}
    </div>
  );
}
