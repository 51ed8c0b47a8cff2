import { createHash } from 'node:crypto';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CommandError } from '../../../src/admin/command-error.js';
import { parseHost, parseHosts } from '../../../src/admin/setup/hosts.js';
import { formatToken, parseToken, type Token } from '../../../src/admin/setup/token.js';
import { byTier } from '../../harness/tiers/by-tier.js';

const token: Token = {
  hosts: ['10.0.0.1', 'fd00::2', 'three.example'],
  password: 'hush "pass" wörd',
  clusterSecret: 'hush-secret-of-the-nodes',
  tls: null,
  settings: {},
};
const text = formatToken(token);
const runs = { seed: 171, numRuns: byTier({ quick: 300, usual: 20_000 }) };

/** Returns the token, or null after an error that is fit for the operator. */
function attempt(input: string): Token | null {
  try {
    return parseToken(input);
  } catch (error) {
    if (!(error instanceof CommandError) || error.exitCode !== 2) throw error;
    expect(error.message).not.toMatch(/hush|\p{Cc}|[\w-]{300}/u);
    return null;
  }
}

function withChecksum(contents: string): string {
  const body = Buffer.from(contents).toString('base64url');
  return `tgcache1_${body}${createHash('sha256').update(body).digest('hex').slice(0, 8)}`;
}

describe('a token', () => {
  it('survives line breaks and spaces', () => {
    expect(parseToken(` ${text.replace(/.{40}/g, '$&\r\n')}\n`)).toEqual(token);
  });

  it('has the form of 0.15.0 unless it carries TLS or settings', () => {
    expect(text).toBe(
      withChecksum(JSON.stringify([token.hosts, token.password, token.clusterSecret])),
    );
    const authority = { certificate: 'a\nb', privateKey: 'c\nd' };
    for (const more of [
      { tls: { names: ['cache.example'], authority } },
      { settings: { maxkeys: '5' } },
    ]) {
      const long = formatToken({ ...token, ...more });
      expect([long.slice(0, 9), parseToken(long)]).toEqual(['tgcache2_', { ...token, ...more }]);
    }
  });

  it.each([
    ['', 'is missing'],
    [formatToken({ ...token, tls: { names: ['a b'], authority: null } }), "isn't an IP address"],
    [text.slice(0, -1), 'damaged or incomplete'],
    [text.slice(3), 'must begin with tgcache'],
    [text + text, 'damaged or incomplete'],
    [text.replace('1', '3'), 'newer version'],
    [formatToken({ ...token, password: 'a\nTGCACHE_ID=n2' }), 'damaged'],
    [formatToken({ ...token, password: '' }), 'damaged'],
    [formatToken({ ...token, hosts: ['a\nspare: yes', 'b', 'c'] }), "isn't an IP address"],
  ])('is refused with a reason (%#)', (input, reason) => {
    expect(() => parseToken(input)).toThrow(reason);
  });

  it('is either refused or unchanged after random edits', () => {
    const edit = fc.tuple(
      fc.nat(text.length),
      fc.nat(3),
      fc.string({ unit: 'binary', maxLength: 2 }),
    );
    const property = fc.property(fc.array(edit, { minLength: 1, maxLength: 3 }), (edits) => {
      const edited = edits.reduce(
        (each, [at, count, added]) => each.slice(0, at) + added + each.slice(at + count),
        text,
      );
      expect(attempt(edited)).toEqual(edited.replace(/\s/g, '') === text ? token : null);
    });
    fc.assert(property, runs);
  });

  it('only yields single words as hosts, whatever is behind a valid checksum', () => {
    const host = fc.oneof(fc.string({ unit: 'binary' }), fc.domain(), fc.ipV4Extended(), fc.ipV6());
    const shaped = fc.tuple(fc.array(host, { maxLength: 4 }), fc.string(), fc.string());
    const contents = fc.oneof(
      fc.string(),
      fc.json(),
      shaped.map((each) => JSON.stringify(each)),
    );
    const property = fc.property(contents, (each) => {
      const parsed = attempt(withChecksum(each));
      if (parsed === null) return;
      for (const name of parsed.hosts) expect(name).toMatch(/^[\w.:-]+$/);
      expect(parseToken(formatToken(parsed))).toEqual(parsed);
    });
    fc.assert(property, runs);
  });
});

describe('hosts', () => {
  it.each([
    ['[FD00:0::1]', 'fd00::1'],
    ['::ffff:10.0.0.1', '10.0.0.1'],
    ['Cache-1.example.', 'cache-1.example.'],
  ])('spells %s as %s', (given, spelled) => {
    expect(parseHost(given)).toBe(spelled);
  });

  it.each([
    ['a b', 'list 3 to 64 machines'],
    ['a b A', 'a is listed twice'],
    ['localhost b c', "can't connect to localhost"],
    ['0.0.0.0 b c', "isn't an address that other machines"],
    ['fe80::1 b c', "isn't an address that other machines"],
    ['10.0.0.1:7001 b c', 'no ports'],
    ['a,b,c', 'with spaces'],
    ['10.0.1 b c', "isn't an IP address"],
    ['10.0.0.256 b c', "isn't an IP address"],
  ])('refuses %s', (list, reason) => {
    expect(() => parseHosts(list.split(' '))).toThrow(reason);
  });
});
