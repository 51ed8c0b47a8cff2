/** `jepsen-lite check` as scripts call it: exit codes, messages, files. */

import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it } from 'vitest';
import { operation, stale, write } from '../../jepsen-lite/operations.js';

const program = fileURLToPath(new URL('../../../dist/jepsen-lite/cli.js', import.meta.url));
const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-check-'));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

function run(...words: string[]) {
  const options = { cwd: dir, encoding: 'utf8', timeout: 60_000 } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...words], options);
  return { code: status, out: stdout, error: stderr };
}

function save(name: string, ...lines: readonly (object | string)[]): string {
  const text = lines.map((line) => (typeof line === 'string' ? line : JSON.stringify(line)));
  writeFileSync(path.join(dir, name), `${text.join('\n')}\n`);
  return name;
}

describe('check', () => {
  it('requirement 69: exits with 0 if the history is linearizable', () => {
    const { code, out, error } = run('check', save('good.jsonl', operation, write));
    expect([code, error]).toEqual([0, '']);
    expect(out).toBe('linearizable: 2 operations on 1 keys\n');
  });

  it('requirement 69: exits with 1 if it is not, and explains why', () => {
    const { code, out, error } = run('check', save('bad.jsonl', operation, write, stale));
    expect([code, error]).toEqual([1, '']);
    expect(out.split('\n')).toEqual([
      'not linearizable: 3 operations on 1 keys',
      'key "x", line 3: read() -> null by process 0 fits no order of what came before',
      'shortest failing prefix: up to time 5, 3 operations on this key that matter',
      '',
    ]);
  });

  it('requirement 69: exits with 2 if a limit was reached', () => {
    const open = Array.from({ length: 200 }, (_, id) => ({
      id,
      p: id,
      k: 'x',
      f: 'sappend',
      a: `${id % 10}`,
      call: 0,
      ret: 1,
      st: 'ok',
    }));
    const last = { ...operation, id: 999, f: 'append', a: 'y', call: 9, ret: 9 };
    const { code, out } = run('check', save('hard.jsonl', ...open, last), '--memory-limit', '1');
    expect(code).toBe(2);
    expect(out).toMatch(/^unknown: 201 operations on 1 keys\na time, step or memory bound/);
  });

  it('--json and --html', () => {
    const file = save('bad.jsonl', operation, write, stale);
    const { code, out } = run('check', file, '--json', '--html', 'out.html');
    expect(code).toBe(1);
    const failure = { key: 'x', isShortest: true, until: 5, prefix: [0, 1, 2], explained: [0, 1] };
    expect(JSON.parse(out)).toMatchObject({ verdict: 'not linearizable', failure });
    expect(readFileSync(path.join(dir, 'out.html'), 'utf8')).toContain('class="offending"');
  });

  it.each([
    [['check', 'missing.jsonl'], /^jepsen-lite: cannot read missing\.jsonl: ENOENT.*\n$/],
    [['check', '.'], /^jepsen-lite: cannot read \.: EISDIR.*\n$/],
    [['check', 'good.jsonl', '--html', 'no/where.html'], /^jepsen-lite: cannot write no\/where/],
    [['check'], /^error: missing required argument/],
    [['check', 'good.jsonl', '--time-limit', 'x'], /above 0/],
    [['nonsense'], /^error: unknown command/],
  ])('%j: exit code 2', (words, text) => {
    save('good.jsonl', operation);
    const { code, error } = run(...words);
    expect(error).toMatch(text);
    expect(code).toBe(2);
  });

  it('a malformed file: one line that names file and line, exit code 2', () => {
    const { code, out, error } = run('check', save('cut.jsonl', operation, '{"id":1,"p":'));
    expect([code, out, error]).toEqual([2, '', 'jepsen-lite: cut.jsonl: line 2: is not JSON\n']);
  });
});
