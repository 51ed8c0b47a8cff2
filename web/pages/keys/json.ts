/**
 * Splits JSON into tokens and formats it. Numbers, names and their order stay as they were written,
 * which they would not if the text were parsed and written again.
 */

/** k: a name, s: a string, n: a number, true, false or null, p: punctuation. */
export type Tone = 'k' | 's' | 'n' | 'p';

export interface Token {
  readonly text: string;
  readonly tone: Tone;
}

export function isJson(text: string): boolean {
  if (!/^\s*[[{]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Returns whether the text is JSON without line ends, which is formatted to be edited. */
export function isOneLineJson(text: string): boolean {
  return !/[\r\n]/.test(text) && isJson(text);
}

const part = /"(?:[^"\\]+|\\.)*"|[^\s"{}[\],:]+|[{}[\],:]/g;

/** Splits valid JSON into tokens, without the spaces between them. */
export function tokensOf(text: string): readonly Token[] {
  const parts = text.match(part) ?? [];
  return parts.map((each, at) => {
    if (each.startsWith('"')) return { text: each, tone: parts[at + 1] === ':' ? 'k' : 's' };
    return { text: each, tone: /^[{}[\],:]$/.test(each) ? 'p' : 'n' };
  });
}

/** Formats tokens with line ends, and with two spaces for each level. */
export function laidOut(tokens: readonly Token[]): readonly Token[] {
  const out: Token[] = [];
  let level = 0;
  const line = () => out.push({ text: `\n${'  '.repeat(level)}`, tone: 'p' });
  tokens.forEach((token, at) => {
    const { text } = token;
    const isPart = token.tone === 'p';
    const before = tokens[at - 1];
    const followsOpen = before?.tone === 'p' && /[{[]/.test(before.text);
    if (isPart && /[}\]]/.test(text)) {
      level--;
      if (!followsOpen) line();
    } else if (followsOpen) line();
    out.push(token);
    if (isPart && /[{[]/.test(text)) level++;
    else if (isPart && text === ',') line();
    else if (isPart && text === ':') out.push({ text: ' ', tone: 'p' });
  });
  return out;
}

export function formatted(text: string): string {
  return laidOut(tokensOf(text))
    .map((token) => token.text)
    .join('');
}

const kindOf = (token = '') => (/^[{}[\],:]?$/.test(token) ? token : 'value');

/** Classifies the place between two tokens. Places of one class usually have the same spacing. */
function placeBefore(tokens: readonly string[], at: number): string {
  const [before, after] = [kindOf(tokens[at - 1]), kindOf(tokens[at])];
  if (/[[{]/.test(before) && /[\]}]/.test(after)) return 'empty';
  return /[[{,:]/.test(before) ? `after ${before}` : `before ${after}`;
}

/**
 * Writes valid JSON with the spacing of `original`, of which it is an edited version. Parts that
 * were added get the spacing that the original has in similar places.
 */
export function spacedLike(original: string, text: string): string {
  const [old, tokens] = [original.match(part) ?? [], text.match(part) ?? []] as [
    string[],
    string[],
  ];
  const gaps = original.split(part);
  const styles = new Map(gaps.map((gap, at) => [placeBefore(old, at), gap]));
  const shift = old.length - tokens.length;
  // Compare only the structure, so that changed values don't affect the spacing around them.
  const isAlike = (at: number, by: number) => kindOf(tokens[at]) === kindOf(old[at + by]);
  let [start, end] = [0, tokens.length];
  while (start < end && isAlike(start, 0)) start++;
  while (end > start && isAlike(end - 1, shift)) end--;
  const gapBefore = (at: number) => {
    if (at < start) return gaps[at];
    return at > end ? gaps[at + shift] : (styles.get(placeBefore(tokens, at)) ?? '');
  };
  const inner = tokens.map((token, at) => (at === 0 ? '' : gapBefore(at)) + token);
  return gaps[0] + inner.join('') + gaps.at(-1);
}
