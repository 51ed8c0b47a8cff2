/** The format of histories, and the picture of one. */
import { describe, expect, it } from 'vitest';
import { check } from '../../jepsen-lite/check.js';
import { HistoryError, parseHistory } from '../../jepsen-lite/history.js';
import { pictureOf } from '../../jepsen-lite/picture.js';
import { operation, stale, write } from './operations.js';

describe('the format', () => {
  it('empty lines, a first line with the initial value, and none', () => {
    const good = `{"meta":{"init":"0"}}\n\n${JSON.stringify({ ...operation, r: '0' })}\r\n`;
    expect(check(parseHistory(good)).verdict).toBe('linearizable');
    expect(parseHistory('{"meta":{}}').init).toBe(null);
    expect(check(parseHistory(''))).toMatchObject({ verdict: 'linearizable', operations: 0 });
  });

  it('results are required only for known outcomes', () => {
    const bare = { id: 0, p: 0, k: 'x', call: 0 };
    for (const st of ['fail', 'unknown']) {
      for (const f of ['read', 'del', 'getdel', 'lread']) {
        expect(parseHistory(JSON.stringify({ ...bare, f, st })).operations).toHaveLength(1);
      }
    }
  });

  it.each([
    ['[]', 'is not a JSON object'],
    ['null', 'is not a JSON object'],
    [{ ...operation, f: 'toString' }, '"f" must be one of read, write'],
    [{ ...operation, st: 'info' }, '"st" must be "ok", "fail" or "unknown"'],
    [{ ...operation, ret: undefined }, '"ret" must be an integer, and is missing'],
    [{ ...operation, call: 'soon' }, '"call" must be an integer, and is something else'],
    [{ ...operation, call: 1.5 }, '"call" must be an integer'],
    [{ ...operation, ret: -1 }, '"ret" -1 lies before "call" 0'],
    [{ ...operation, k: undefined }, '"k" must be a string, and is missing'],
    [{ ...operation, p: null }, '"p" must be an integer'],
    [{ ...operation, r: undefined }, '"r" must be a string or null, and is missing'],
    [{ ...operation, r: ['1'] }, '"r" must be a string or null'],
    [{ ...write, a: undefined }, '"a" must be a string'],
    [{ ...operation, f: 'cas', a: ['1'], r: true }, '"a" must be an array of the old and the new'],
    [{ ...operation, f: 'cas', a: ['1', '2'] }, '"r" must be true or false'],
    [{ ...operation, f: 'incr', a: '1', r: 1 }, '"a" must be an integer'],
    [{ ...operation, f: 'lread', r: 'a' }, '"r" must be an array of strings'],
    [{ ...operation, f: 'lread', r: ['a', null] }, '"r" must be an array of strings'],
    [{ ...operation, f: 'append', a: 'a', r: 0 }, '"r" must be a length above 0, or null'],
    [{ ...operation, f: 'del', r: 2 }, '"r" must be 0, 1 or null'],
    [{ meta: { init: null } }, '"meta" may only be in the first line'],
  ])('refuses %j', (line, text) => {
    const second = typeof line === 'string' ? line : JSON.stringify(line);
    const read = () => parseHistory(`${JSON.stringify(operation)}\n${second}`);
    expect(read).toThrow(HistoryError);
    expect(read).toThrow(`line 2: ${text}`);
  });

  it('refuses an initial value that is not a string', () => {
    expect(() => parseHistory('{"meta":{"init":[]}}')).toThrow('line 1: "init" must be');
    expect(() => parseHistory('{"meta":1}')).toThrow('line 1: "meta" must be an object');
  });
});

describe('the picture', () => {
  const hostile = `<script>alert("1")</script>&'`;
  const page = (...lines: readonly object[]) => {
    const history = parseHistory(lines.map((line) => JSON.stringify(line)).join('\n'));
    return pictureOf(hostile, check(history));
  };

  it('escapes all that comes from the history and the name of the file', () => {
    const html = page(
      { ...write, k: hostile, a: hostile },
      { ...stale, k: hostile, r: `${hostile}!` },
    );
    expect(html).not.toMatch(/<script|alert\("|&'/);
    expect(html).toContain('&lt;script&gt;alert(\\&quot;1\\&quot;)&lt;/script&gt;&amp;&#39;!');
  });

  it('loads no other file, marks one operation and numbers the others', () => {
    const lost = { ...write, id: 3, p: 4, a: '9', st: 'unknown' };
    const html = page(operation, write, lost, stale);
    expect(html).not.toMatch(/\b(src|href)=|@import|url\(/);
    expect(html.match(/<g class="offending">/g)).toHaveLength(1);
    expect(html).toMatch(/>1\. read\(\) -&gt; null</);
    expect(html).toMatch(/>2\. write\(&quot;1&quot;\)</);
    expect(html).toContain('process 4');
  });

  it('reports that there is nothing to show', () => {
    expect(page(operation)).not.toContain('<svg');
    expect(page(operation)).toContain(': linearizable: 1 operations on 1 keys</h1>');
  });
});
