/** Files are imported as people and spreadsheets save them, and each refused line has a reason. */

import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { limits } from '../../../src/limits.js';
import type { ScenarioNode } from '../../harness/scenario/index.js';
import { waysToNode } from './through-shard.js';

describe.each(waysToNode)('$way', ({ start }) => {
  let node: ScenarioNode;
  beforeAll(async () => {
    node = await start();
  });
  const run = async (...words: string[]) =>
    JSON.parse((await node.http('POST', '/', { body: JSON.stringify(words) })).body.toString());
  beforeEach(() => run('FLUSHALL'));

  interface Refusal {
    readonly line: number;
    readonly why: string;
  }

  /** Sends the body in pieces, as a network does. */
  async function importFile(body: string | Buffer) {
    const answer = await node.http('POST', '/v1/import', { body });
    expect([answer.status, answer.body.toString()]).toEqual([200, expect.anything()]);
    return JSON.parse(answer.body.toString()) as {
      readonly set: number;
      readonly refused: number;
      readonly refusals: readonly Refusal[];
    };
  }

  it('marks strings as reloadable, and refuses that for other types', async () => {
    const csv = 'key,type,value,reloadable\nrow,string,a,true\nplain,string,b,\nl,list,[],true\n';
    expect((await importFile(csv)).refusals).toEqual([
      { line: 4, why: 'reloadable only applies to a string' },
    ]);
    const exported = (await node.http('GET', '/v1/export?match=row')).body.toString();
    expect(JSON.parse(exported)).toMatchObject({ key: 'row', reloadable: true });
    expect((await node.http('GET', '/v1/export?match=plain')).body.toString()).not.toContain('rel');
  });

  it('keeps blessings through an export and import', async () => {
    await run('SET', 'plain', 'v');
    await run('SET', 'lock', 'v', 'PX', '600000', 'NOEVICT');
    await run('SADD', 'set', 'member');
    for (const key of ['lock', 'set']) await run('BLESS', 'SET', key, 'NO-EVICT');
    const exported = (await node.http('GET', '/v1/export')).body;
    await run('FLUSHALL');
    expect(await importFile(exported)).toMatchObject({ set: 3, refused: 0 });
    const factsOf = async (key: string) =>
      JSON.parse((await node.http('GET', `/v1/key-facts/${key}`)).body.toString());
    expect(await Promise.all(['plain', 'lock', 'set'].map(factsOf))).toMatchObject([
      { kept: null, isBlessed: false },
      { kept: 'noevict', isBlessed: true },
      { kept: 'blessed', isBlessed: true },
    ]);
  });

  it('protects keys that have noEvict, and refuses it where it has no effect', async () => {
    const csv = 'key,value,ttl,noEvict\nlock,a,60,TRUE\nplain,b,60,\nforever,c,,true\nodd,d,60,2\n';
    expect((await importFile(csv)).refusals).toMatchObject([
      { line: 4, why: 'noEvict only applies to a string with a TTL' },
      { line: 5, why: 'noEvict must be true or false' },
    ]);
    const keptOf = async (key: string) =>
      JSON.parse((await node.http('GET', `/v1/key-facts/${key}`)).body.toString()).kept;
    expect([await keptOf('lock'), await keptOf('plain')]).toEqual(['noevict', null]);
  });

  it('imports the export of a hash that has replaced a protected string', async () => {
    await run('SET', '{k}old', 'v', 'PX', '600000', 'NOEVICT');
    await run('HSET', '{k}new', 'field', 'v');
    await run('PEXPIRE', '{k}new', '600000');
    await run('RENAME', '{k}new', '{k}old');
    const exported = (await node.http('GET', '/v1/export')).body;
    await run('FLUSHALL');
    expect(await importFile(exported)).toMatchObject({ set: 1, refusals: [] });
  });

  const rows = [
    { key: 'user:1', ttlMs: null, value: 'Zoë, "the\n 1st" ;\t|' },
    { key: 'müsli', ttlMs: 600_000, value: '0042' },
    { key: 'empty', type: 'string', value: '' },
    { key: 'bytes', ttlMs: null, base64: '/wA=' },
  ];

  async function expectAll(body: string | Buffer): Promise<void> {
    expect(await importFile(body)).toMatchObject({ set: 4, refused: 0, refusals: [] });
    const result = await Promise.all(
      ['user:1', 'müsli', 'empty'].map(async (key) => (await run('GET', key)).result),
    );
    expect(result).toEqual([rows[0]!.value, '0042', '']);
    const { body: bytes } = await node.http('GET', '/v1/keys/bytes');
    expect(bytes).toEqual(Buffer.from([0xff, 0]));
    expect((await run('PTTL', 'müsli')).result).toBeGreaterThan(500_000);
    expect((await run('PTTL', 'empty')).result).toBe(-1);
  }

  const jsonLines = `${rows.map((row) => JSON.stringify(row)).join('\n')}\n`;
  /** Writes the rows as CSV, with each value in quotes or only where they are needed. */
  function csv(separator = ',', lineEnd = '\r\n', quoteAll = false): string {
    const cell = (given: unknown) => {
      const text = String(given ?? '');
      return quoteAll || /["\r\n;,\t|]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
    };
    const names = ['key', 'value', 'base64', 'ttlMs'];
    const lines = rows.map((row) => names.map((name) => cell(row[name as keyof typeof row])));
    return [names, ...lines].map((cells) => cells.join(separator) + lineEnd).join('');
  }

  const utf16be = (text: string) => Buffer.from(text, 'utf16le').swap16();
  const files: readonly (readonly [name: string, body: string | Buffer])[] = [
    ['JSON lines', jsonLines],
    ['JSON lines without the last line end', jsonLines.trimEnd()],
    ['JSON lines from Windows', jsonLines.replaceAll('\n', '\r\n')],
    ['JSON lines with a byte order mark', `\ufeff${jsonLines}`],
    ['two joined files with byte order marks', `\ufeff${jsonLines.replace('\n', '\n\ufeff')}`],
    ['JSON lines in UTF-16', Buffer.from(`\ufeff${jsonLines}`, 'utf16le')],
    ['JSON lines in UTF-16 without a mark', Buffer.from(jsonLines, 'utf16le')],
    ['JSON lines in UTF-16, big endian', utf16be(`\ufeff${jsonLines}`)],
    ['indented objects', rows.map((row) => JSON.stringify(row, null, 2)).join('\n')],
    ['an array', JSON.stringify(rows)],
    ['an indented array', JSON.stringify(rows, null, '\t')],
    ['CSV', csv()],
    ['CSV with LF', csv(',', '\n', true)],
    ['CSV with CR', csv(',', '\r')],
    ['CSV with semicolons and a byte order mark', `\ufeff${csv(';')}`],
    ['CSV with tabs in UTF-16', Buffer.from(`\ufeff${csv('\t')}`, 'utf16le')],
    ['CSV with the separator on the first line', `sep=;\r\n${csv(';')}`],
    ['CSV with empty rows and columns', csv().replaceAll('\r\n', ',,\r\n').concat(',,,,,\r\n\r\n')],
    ['CSV with spaces after separators', csv(', ').replace('\r\n', '\r\n  \r\n')],
    ['CSV with other names', csv().replace('key,value,base64,ttlMs', '"Key",VALUE, Base64,TTL_ms')],
  ];
  it.each(files)('imports %s', (_name, body) => expectAll(body));

  /** Returns the TTL of a key in hours, and 0 if it does not expire. */
  const hours = async (key: string) =>
    Math.round(Number((await run('TTL', key)).result) / 3600) || 0;

  /** Files of other programs, and the keys with value and TTL in hours that they contain. */
  const tables: readonly (readonly [name: string, file: string, ...keys: string[]])[] = [
    ['row numbers without a name', ',key,value\n0,a,x\n1,b,y\n', 'a=x 0', 'b=y 0'],
    ['a separator in a quoted name', '"note, or not",key,value\nn,a,x\n', 'a=x 0'],
    ['a line end in a quoted name', 'key,"TTL\n(ms)",value\na,3600000,x\n', 'a=x 1'],
    ['a quote in a quoted name', 'value,"so ""called"" key",key\nx,n,a\n', 'a=x 0'],
    ['spaces around quotes', '"key" , "value"\n"a" , "x, y"\n', 'a=x, y 0'],
    ['a title and empty rows', 'My keys,,\n,,\nkey,value,\na,x,\n', 'a=x 0'],
    ['a title in brackets', '[My keys]\nkey;value\na;x\n', 'a=x 0'],
    ['text that looks like a header', 'key;value\na;x,key,value\n', 'a=x,key,value 0'],
    ['escaped addresses as keys', 'key,value\nfind?q=New%20York%,x\n', 'find?q=New%20York%=x 0'],
    ['an encoded key and a note of it', 'key,value,key_encoding\na%3A1,x,percent\n', 'a:1=x 0'],
    ['seconds', 'key|value|TTL\na|x|3600\nb|y|\nc|z|-1\n', 'a=x 1', 'b=y 0', 'c=z 0'],
    [
      'the answers of TTL and PTTL',
      'key,value,ttl,pttl\na,x,3600,3599600\nb,y,-1,-1\n',
      'a=x 1',
      'b=y 0',
    ],
    ['a minus sign that is no hyphen', 'key;value;ttl\na;x;\u22121\n', 'a=x 0'],
    ['types in capitals', 'key;type;value\na; String ;x\nb;SET;"[""m""]"\n', 'a=x 0', 'b=m 0'],
  ];
  it.each(tables)('imports a table with %s', async (_name, file, ...keys) => {
    expect(await importFile(file)).toMatchObject({ set: keys.length, refused: 0 });
    for (const known of keys) {
      const key = known.slice(0, known.lastIndexOf('='));
      const isSet = (await run('TYPE', key)).result === 'set';
      const value = (await run(isSet ? 'SMEMBERS' : 'GET', key)).result;
      expect(`${key}=${value} ${await hours(key)}`).toBe(known);
    }
    expect((await run('DBSIZE')).result).toBe(keys.length);
  });

  it('reads a TTL as spreadsheets save it, if it is clear', async () => {
    const clear = [
      '3600000',
      '3600000.0',
      '3.6E+06',
      '3,6E+06',
      '3,600,000',
      '36,00,000',
      "3'600'000",
    ];
    const others = [
      '3 600 000',
      '3\u00a0600\u00a0000',
      '3\u202f600\u202f000',
      '3.600.000',
      '３６０００００',
    ];
    const decimals = ['3,600,000.00', '3.600.000,00', '3600000,00', ' 3600000 '];
    const ttls = [...clear, ...others, ...decimals];
    const wrong = [
      '3.600',
      '600.000',
      '0',
      '-2',
      '1.5',
      'soon',
      '1,2,3',
      '12:30',
      '1e99',
      '9'.repeat(99),
    ];
    const rows = [...ttls, ...wrong].map((ttl, at) => `k${at}\tx\t${ttl}`);
    const { set, refusals } = await importFile(['key\tvalue\tttlMs', ...rows].join('\n'));
    expect(set).toBe(ttls.length);
    for (const at of ttls.keys()) {
      expect([ttls[at], await hours(`k${at}`)]).toEqual([ttls[at], 1]);
    }
    expect(refusals.map(({ line }) => line)).toEqual(wrong.map((_, at) => ttls.length + at + 2));
    expect(refusals[0]!.why).toBe(
      "ttlMs '3.600' can mean 3.6 or 3600: write it without a separator",
    );
    expect(refusals[2]!.why).toMatch(/^ttlMs must be a positive whole number, or -1 .* not '0'$/);
  });

  it.each([
    ['an empty file', '', /^the file is empty; no keys were set before$/],
    ['a file of white space', ' \r\n\n', /^the file is empty/],
    [
      'other names',
      'name,content\na,x\n'.padEnd(9000, 'b,y\n'),
      /key,value,ttlMs: name \| content;/,
    ],
    ['no column of values', 'key,text\na,x\n', /^line 1: .*: key \| text;/],
    ['two columns of one name', 'key,value,Value\na,x,y\n', /two columns are named value/],
    [
      'an expiry of unknown unit',
      'key,value,expires\na,x,60\n',
      /^line 2: unknown field 'expires'/,
    ],
    [
      'row numbers without a column',
      'key,value,note\n"1","a","x",""\n',
      /^line 2: .*: 1 \| a \| x/,
    ],
    [
      'a header in Latin-1',
      Buffer.from('key,value,gr\xf6\xdfe\n', 'latin1'),
      /^line 1: .*not UTF-8/,
    ],
    ['a first line without end', `"${'x'.repeat(100_000)}`, /^line 1: .*: this line is too long/],
  ])('refuses %s with one error', async (_name, body, why) => {
    const answer = await node.http('POST', '/v1/import', { body });
    const { error } = JSON.parse(answer.body.toString());
    expect([answer.status, error]).toEqual([400, expect.stringMatching(why)]);
    expect((await run('DBSIZE')).result).toBe(0);
  });

  it('decodes the keys in exports of release 0.3.0, and takes others as they are', async () => {
    const old = '{"key":"a%20b%2525","type":"string","ttlMs":null,"value":"x"}';
    const others = [
      old.replaceAll(':', ': '),
      `[${old.replace('a%', 'array%')}]`,
      '{"key":"a%20b/c","type":"string","ttlMs":null,"value":"x"}',
      '{"key":"a%2fb","type":"string","ttlMs":null,"value":"x"}',
      '{"key":"a%zz","type":"string","ttlMs":null,"value":"x"}',
      '{"key":"%41","type":"string","ttlMs":null,"value":"x"}',
      '{"key":"a%20b","value":"x"}',
    ];
    expect(await importFile([old, ...others].join('\n'))).toMatchObject({ set: 8, refused: 0 });
    const names = [
      '%41',
      'a b%25',
      'a%20b',
      'a%20b%2525',
      'a%20b/c',
      'a%2fb',
      'a%zz',
      'array%20b%2525',
    ];
    expect((await run('KEYS', '*')).result.sort()).toEqual(names);
  });

  it.each([
    ['{"key":"a","value":1}', 1, /not a string: put it in quotes/],
    ['{"key":"a","value":"x","expiry":60}', 1, /unknown field 'expiry': use ttl for seconds, or/],
    ['{"key":"a","value":"x","ttl":60,"ttlMs":60}', 1, /ttl .* and ttlMs .* disagree/],
    ['{"key":"a","value":"x","keyEncoding":"hex"}', 1, /keyEncoding is unknown: use 'percent'/],
    ['{"key":"a","value":"\\ud83d"}', 1, /an unpaired surrogate/],
    ['{"a":"x"}', 1, /key is missing/],
    ['{"key":"a","value":"x","ttlMs":"soon"}', 1, /ttlMs must be a positive whole number/],
    ['{"key":"a","base64":"ä"}', 1, /not base64/],
    ["\n{'key':'a','value':'x'}", 2, /not valid JSON: check its quotes and commas/],
    ['{"key":"a","value":"x\n', 1, /a quote or a brace is missing/],
    ['{"key":"a","value":"x\\\n', 1, /a quote or a brace is missing/],
    ['{"key":"a","value":"x"\n', 1, /a quote or a brace is missing/],
    ['a,b\n', 1, /CSV header row, such as key,value,ttlMs/],
    [Buffer.from('{"key":"a","value":"\xe4"}', 'latin1'), 1, /not UTF-8: save the file as UTF-8/],
  ])('refuses %j with a reason, and imports the next line', async (body, line, why) => {
    const next = '\n{"":"","key":"next","value":"x"}\n';
    const { set, refusals } = await importFile(
      Buffer.concat([body, next].map((t) => Buffer.from(t))),
    );
    expect(refusals).toEqual([{ line, why: expect.stringMatching(why) }]);
    expect([set, (await run('GET', 'next')).result]).toEqual([1, 'x']);
  });

  it('gives the lines and reasons of all refused rows of a CSV file', async () => {
    const file = [
      'key;value;ttlMs',
      'a;1;',
      'b;1;soon',
      'c;"1";5;6',
      '"d";"1"2;',
      '"e\n";"1";',
      'f',
    ];
    const { set, refusals } = await importFile([...file, 'g;"1'].join('\n'));
    expect(set).toBe(2);
    expect(refusals).toEqual([
      { line: 3, why: expect.stringMatching(/^ttlMs must be/) },
      { line: 4, why: expect.stringMatching(/more values than columns/) },
      { line: 5, why: expect.stringMatching(/quote within a value must be doubled/) },
      { line: 8, why: expect.stringMatching(/value is missing/) },
      { line: 9, why: expect.stringMatching(/quote is not closed/) },
    ]);
  });

  it.each([
    [Buffer.from([0x1f, 0x8b, 8, 0, 0, 0]), /compressed with gzip: unpack it first/],
    [Buffer.from('PK\x03\x04....'), /save it as CSV/],
  ])('names the kind of a file that is not a string', async (body, why) => {
    const answer = await node.http('POST', '/v1/import', { body });
    expect([answer.status, JSON.parse(answer.body.toString()).error]).toEqual([
      400,
      expect.stringMatching(why),
    ]);
  });

  it('imports an array on one line that is longer than a record may be', {
    tags: 'release',
  }, async () => {
    const value = 'x'.repeat(20_000);
    const keys = Math.ceil(limits.httpJsonBytesMax / value.length);
    const array = Array.from({ length: keys }, (_, at) => ({ key: `k${at}`, value }));
    expect(await importFile(JSON.stringify(array))).toMatchObject({ set: keys, refused: 0 });
  });

  it('imports an exported value that is longer than any other line may be', {
    tags: 'release',
  }, async () => {
    const value = Buffer.alloc(limits.httpJsonBytesMax + 1, 'long \xff', 'latin1');
    await node.http('PUT', '/v1/keys/long', { body: value });
    const exported = (await node.http('GET', '/v1/export')).body;
    await run('DEL', 'long');
    expect(await importFile(exported)).toMatchObject({ set: 1, refused: 0 });
    expect((await node.http('GET', '/v1/keys/long')).body.equals(value)).toBe(true);
  });
});
