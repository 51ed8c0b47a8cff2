/** Files of settings as people write and save them: read as meant, or refused with the cause. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import fc from 'fast-check';
import { afterAll, describe, expect, it } from 'vitest';
import { TgError } from '../../src/errors.js';
import { Settings } from '../../src/settings/settings.js';
import { readConfigFile, rewriteConfigFile } from '../../src/settings/settings-file.js';
import { byTier } from '../harness/tiers/by-tier.js';

const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-settings-'));
afterAll(() => rmSync(dir, { recursive: true }));
const file = path.join(dir, 'node.yaml');

/** What the file holds, as NAME=VALUE; or the refusal, from the line number on. */
function read(text: string | Buffer): string[] | string {
  writeFileSync(file, text);
  try {
    return readConfigFile(file).map(({ name, value }) => `${name}=${value}`);
  } catch (error) {
    expect(error).toBeInstanceOf(TgError);
    const { code, message } = error as TgError;
    expect(code).toBe('BAD_CONFIG');
    expect(message).not.toContain('\n');
    expect(message.startsWith(file)).toBe(true);
    return message.slice(file.length + 1);
  }
}

describe('a password', () => {
  const around = (text: string) => read(`timeout: 1\nrequirepass: ${text}\nmaxkeys: 5\n`);

  it.each([
    '!Summer2024',
    '!Summer 2024',
    '&Long-secret',
    '&Long secret',
    '*star',
    'null',
    '~',
    'abc #def',
    '@home',
    '`tick',
    '%x',
    '{a}',
    '[a',
    '- a',
    'a: b',
    '>a',
    '|a',
    '| &a',
    '"a" b',
    'abc\n  def',
    '"abc\n  def"',
    '>\n  abc\n  def',
    '',
    '#abc',
    '!!binary aGk=',
  ])('%j is refused: quote it', (text) => {
    const refusal = around(text);
    expect(refusal).toMatch(/^2: .*requirepass.*: quote it/);
    for (const word of ['Summer', 'Long', 'star', 'abc', 'home', 'tick']) {
      expect(refusal).not.toContain(word);
    }
  });

  it.each([
    ['0123', '0123'],
    ['1_000', '1_000'],
    ['1e3', '1e3'],
    ['0x1F', '0x1F'],
    ['12345678901234567890', '12345678901234567890'],
    ['2024-01-01', '2024-01-01'],
    ['yes', 'yes'],
    ['abc#def', 'abc#def'],
    ['"abc #def" # why', 'abc #def'],
    ["'!Summer2024'", '!Summer2024'],
    ['""', ''],
    ['!!str 0123', '0123'],
    ['|-\n  abc #def', 'abc #def'],
  ])('%s is read as %s', (text, value) => {
    expect(around(text)).toEqual(['timeout=1', `requirepass=${value}`, 'maxkeys=5']);
  });

  it('names the line of a quote that is not closed', () => {
    expect(around('"abc')).toBe('2: the value of requirepass is missing its closing quote');
  });

  it('any text is read as it stands there, or refused without telling it', {
    tags: 'release',
  }, () => {
    const letters = fc.constantFrom(...'ab1 #:&!*?|>%@`"\'{}[],-~=\\\t.é\u00a0');
    const texts = fc.string({ unit: letters, minLength: 1, maxLength: 8 });
    const run = (given: string) => {
      const text = given.replace(/^[ \t]+|[ \t]+$/g, '');
      // In quotes YAML's own rules are what people mean.
      fc.pre(!/^["']/.test(text));
      const found = around(text);
      if (typeof found !== 'string') expect(found[1]).toBe(`requirepass=${text}`);
      else expect(found).toMatch(/^2: .*quote/);
    };
    fc.assert(fc.property(texts, run), { seed: 1, numRuns: byTier({ usual: 150, full: 10_000 }) });
  });
});

describe('other settings', () => {
  it.each([
    ['maxmemory: 512mb # half a GiB', 'maxmemory=512mb'],
    ['maxmemory: &all 1gb', 'maxmemory=1gb'],
    ['timeout: !!int 5', 'timeout=5'],
    ['data-dir: /var/lib/x # the disk', 'data-dir=/var/lib/x'],
    ['zone: null', 'zone='],
    ['aclfile: ~', 'aclfile='],
    ['aclfile:', 'aclfile='],
    ['http-listen: off', 'http-listen=off'],
    ['? timeout\n: 5', 'timeout=5'],
    ['{"timeout": 5}', 'timeout=5'],
    ['%YAML 1.1\n---\ntimeout: 010', 'timeout=010'],
    [
      'client-output-buffer-limit: normal 0 0 0\n  pubsub 0 0 0',
      'client-output-buffer-limit=normal 0 0 0 pubsub 0 0 0',
    ],
  ])('%j can only mean one thing', (text, found) => {
    expect(read(text)).toEqual([found]);
  });

  it.each([
    ['loglevel: !debug', 'loglevel begins with a character that has a special meaning'],
    ['notify-keyspace-events: &KEA', 'notify-keyspace-events begins with a character'],
    ['maxmemory: *all', 'maxmemory begins with a character'],
    ['maxmemory: null', 'maxmemory has the value null, which YAML reads as null: quote it'],
    ['id: null', 'id has the value null, which YAML reads as null: quote it'],
    ['data-dir: !x /var', 'data-dir begins with a character'],
    ['timeout:\n  a: 1', 'timeout must be a single value'],
    ['timeout: 1\ntimeout: 2', 'Map keys must be unique'],
    ['maxmemori: 1gb', "unknown setting 'maxmemori'; did you mean 'maxmemory'?"],
  ])('%j is refused with line and cause', (text, cause) => {
    expect(read(text)).toMatch(/^\d: /);
    expect(read(text)).toContain(cause);
  });
});

describe('the form of a file', () => {
  const text = '# Größe\nmaxmemory: 512mb # für alle\ntimeout: 5\n';
  const found = ['maxmemory=512mb', 'timeout=5'];
  const utf16 = (of: string) => Buffer.from(of, 'utf16le');

  it.each([
    ['UTF-8', Buffer.from(text)],
    ['UTF-8 with a mark', Buffer.from(`\ufeff${text}`)],
    ['UTF-16', utf16(`\ufeff${text}`)],
    ['UTF-16, big end first', utf16(`\ufeff${text}`).swap16()],
    ['UTF-16 without a mark', utf16(text)],
    ['Windows-1252 in comments', Buffer.from(text, 'latin1')],
    [
      'GBK in comments',
      Buffer.from('# \xb4\xf3\xd0\xa1\\|\nmaxmemory: 512mb\ntimeout: 5\n', 'latin1'),
    ],
    ['CR LF', Buffer.from(text.replaceAll('\n', '\r\n'))],
    ['CR', Buffer.from(text.replaceAll('\n', '\r'))],
    ['one document with its marks', Buffer.from(`---\n${text}...\n`)],
  ])('%s is read', (_, bytes) => {
    expect(read(bytes)).toEqual(found);
  });

  it('an empty one holds nothing', () => {
    expect(read('')).toEqual([]);
    expect(read('# nothing yet\n')).toEqual([]);
  });

  it.each([
    [Buffer.from('timeout: 5\nrequirepass: caf\xe9\n', 'latin1'), '2: is not UTF-8'],
    [Buffer.from('timeout: 5\nrequirepass: "a # \xe9"\n', 'latin1'), '2: is not UTF-8'],
    [Buffer.from('timeout: 5\nzone: \xb4\xf3\n', 'latin1'), '2: is not UTF-8'],
    [utf16('timeout: 5\n').subarray(1), '1: is not a text file'],
    ['maxmemory 512mb\nmaxclients 10\n', "1: write 'maxmemory: VALUE', with a colon"],
    ['maxmemory: 1gb\nmaxclients 10\n', "2: write 'maxclients: VALUE'"],
    [
      'port 7001\nbind 0.0.0.0\n',
      "1: 'port' is a redis.conf setting. This file is YAML, " +
        "and the closest setting is 'client-listen'",
    ],
    ['timeout: 1\nrequirepass=secret\n', "2: write 'requirepass: VALUE'"],
    ['maxmemory:512mb\n', "1: write 'maxmemory: VALUE'"],
    ['maxmemory:\u00a0512mb\n', "1: write 'maxmemory: VALUE', with a colon and a plain space"],
    ['maxmemory：512mb\n', "1: write 'maxmemory: VALUE'"],
    ['timeout: 1\n maxkeys: 2\n', '2: maxkeys must begin in the same column'],
    ['\ttimeout: 1\n', '1: Tabs are not allowed as indentation'],
    ['timeout: 1\n---\nmaxkeys: 2\n', '2: a second document begins here'],
    ['```yaml\ntimeout: 1\n```\n', "1: this line is not 'NAME: VALUE'"],
    ['- timeout\n', ' must contain names and values'],
  ])('%j is refused with the cause', (bytes, cause) => {
    const refusal = read(bytes);
    expect(refusal).toContain(cause);
    expect(refusal).not.toContain('secret');
  });

  it('whatever it holds: names and values, or one line that refuses it', () => {
    const words = [
      'timeout',
      'requirepass',
      ': ',
      ':',
      '\n',
      '\r',
      '  ',
      '"',
      "'",
      '#',
      '---',
      '|',
    ];
    const pieces = fc.constantFrom(
      ...words,
      '{',
      '}',
      '- ',
      '&a',
      '*a',
      '!',
      '5',
      '\0',
      '\ufeff',
      'é',
    );
    const texts = fc.array(pieces, { maxLength: 20 }).map((parts) => Buffer.from(parts.join('')));
    const bytes = fc.uint8Array({ maxLength: 40 }).map((each) => Buffer.from(each));
    const run = (given: Buffer) => void read(given);
    const options = { seed: 2, numRuns: byTier({ usual: 150, full: 10_000 }) };
    fc.assert(fc.property(fc.oneof({ weight: 4, arbitrary: texts }, bytes), run), options);
  });
});

describe('CONFIG REWRITE', () => {
  const rewritten = (text: string | Buffer, values: Record<string, string>) => {
    writeFileSync(file, text);
    rewriteConfigFile(file, new Map(Object.entries(values)));
    return readFileSync(file);
  };

  it('keeps comments, and what else stands there as it is written', () => {
    const text =
      '# mine\nrequirepass: 0123\nmaxkeys: 1e3\n\nzone: ~ # none\ntimeout: 5 # seconds\n';
    expect(String(rewritten(text, { timeout: '7' }))).toBe(
      text.replace('timeout: 5', 'timeout: "7"'),
    );
  });

  it('keeps encoding and line ends', () => {
    const text = '\ufeff# Größe\r\ntimeout: 5\r\n';
    const after = text.replace('5', '"7"');
    expect(String(rewritten(text, { timeout: '7' }))).toBe(after);
    const utf16 = (of: string) => Buffer.from(of, 'utf16le').swap16();
    expect(rewritten(utf16(text), { timeout: '7' })).toEqual(utf16(after));
  });

  it('leaves a file alone that it cannot write as it was', () => {
    const bytes = Buffer.from('# \xe9\ntimeout: 5\n', 'latin1');
    expect(() => rewritten(bytes, { timeout: '7' })).toThrow('is not UTF-8: save it as UTF-8');
    expect(readFileSync(file)).toEqual(bytes);
  });

  it('any password comes back at the next start', { tags: 'release' }, () => {
    const passwords = fc.string({ unit: 'binary', maxLength: 200 });
    const run = (password: string) => {
      rewritten('timeout: 5\nrequirepass: old # mine\n'.replace('old', '"old"'), {
        requirepass: password,
        'cluster-secret': `${password}, and some more`,
      });
      const given = readConfigFile(file);
      expect(given.map(({ value }) => value)).toEqual([
        '5',
        password,
        `${password}, and some more`,
      ]);
    };
    fc.assert(fc.property(passwords, run), { seed: 3, numRuns: byTier({ usual: 15, full: 2000 }) });
  });
});

it('an empty password in quotes means none, with a warning', () => {
  writeFileSync(file, 'requirepass: ""\n');
  const settings = new Settings(readConfigFile(file));
  expect(settings.get('requirepass')).toBe('');
  const notes: unknown[] = [];
  settings.onNote((note) => notes.push(note));
  const text = `${file}:1: requirepass is empty: clients need no password`;
  expect(notes).toEqual([{ level: 'warn', text }]);
});
