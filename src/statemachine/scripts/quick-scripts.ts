/**
 * Recognizes from their source the scripts that can't take long, such as typical rate limiters and
 * locks. They contain no loops or functions, and only call quick commands whose names are string
 * literals. Any other script is assumed to be potentially slow.
 */

import { Lexer, type Token } from '../lua/lexer.js';
import { isQuickCommand } from '../specs/command-spec.js';
import type { FindCommand } from './call.js';

/** Words that repeat something, or run code that the source does not show. */
const repeating = new Set(
  'for while repeat function gsub foreach foreachi sort load loadstring'.split(' '),
);
const calls = new Set(['call', 'pcall']);

/** Returns true if the script cannot take long. Its source must be free of syntax errors. */
export function isQuickScript(source: string, find: FindCommand): boolean {
  const lexer = new Lexer(source);
  for (let token = lexer.next(); token.kind !== 'end'; token = lexer.next()) {
    // A script could use `redis['call']`, whose command we wouldn't check.
    if (token.kind === 'string' && calls.has(token.text)) return false;
    if (token.kind !== 'name' && token.kind !== 'keyword') continue;
    if (repeating.has(token.text)) return false;
    if (calls.has(token.text) && !namesQuick(lexer.next(), lexer.next(), find)) return false;
  }
  return true;
}

/** Returns true if the two tokens after `call` are a bracket and the name of a quick command. */
function namesQuick(bracket: Token, command: Token, find: FindCommand): boolean {
  if (bracket.text !== '(' || command.kind !== 'string') return false;
  const spec = find(command.text.toLowerCase());
  if (spec === null || !isQuickCommand(spec)) return false;
  // If a write's speed depends on its arguments, which aren't known here, assume that it is slow.
  return spec.kind === 'read' || spec.isQuick === undefined;
}
