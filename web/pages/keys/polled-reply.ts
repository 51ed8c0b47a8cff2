/** Sends a command again and again, for the parts of a page that show its reply. */
import { useEffect, useState } from 'preact/hooks';
import type { CommandReply, CommandWord } from '../../../src/features/http/shapes/command.js';
import { ResponseError } from '../../data/api.js';
import { idOfWord, readReply } from '../../data/command.js';
import { isPageHidden } from '../../data/session.js';

const everyMs = 2000;

export type Facts = ReadonlyMap<string, CommandReply>;

/** Returns the facts of XINFO or BF.INFO, which are names and values in turn. */
export function factsIn(reply: CommandReply): Facts {
  const words = reply as readonly CommandReply[];
  return new Map(
    words.flatMap((name, at) => (at % 2 === 0 ? [[name as string, words[at + 1]!]] : [])),
  );
}

export const numberIn = (reply: CommandReply | undefined) =>
  Number((reply as { readonly integer: string } | null | undefined)?.integer ?? Number.NaN);

/** Sends a command every two seconds. The result is an error text if it fails. */
export function useReply(
  db: number,
  words: readonly CommandWord[],
  isHeld: boolean,
): readonly CommandReply[] | string | null {
  const [reply, setReply] = useState<readonly CommandReply[] | string | null>(null);
  const id = words.map(idOfWord).join(' ');
  useEffect(() => {
    const left = new AbortController();
    const { signal } = left;
    const load = async () => {
      if (isPageHidden()) return;
      try {
        const found = await readReply(db, words, signal);
        setReply((found as readonly CommandReply[] | undefined) ?? 'Too many to show.');
      } catch (error) {
        if (!signal.aborted && error instanceof ResponseError) setReply(error.message);
      }
    };
    void load();
    const timer = isHeld ? undefined : setInterval(() => void load(), everyMs);
    return () => {
      clearInterval(timer);
      left.abort();
    };
  }, [db, id, isHeld]);
  return reply;
}
