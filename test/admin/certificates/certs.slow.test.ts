/** `tgcache-node certs`: what it creates, renews, keeps, and refuses to overwrite. */
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  type CertificateRequest,
  type CertificateState,
  updateCertificates,
} from '../../../src/admin/certificates/certificate-files.js';
import { isIssuedBy, isPair } from '../../../src/certificates/authority.js';
import { alternativeNamesIn, isNameOfNode } from '../../../src/net/tls/peer-names.js';
import { call } from '../../cmd/call.js';

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(path.join(tmpdir(), 'tgcache-certs-'));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

const now = new Date('2030-01-01T00:00:00Z');
const afterDays = (days: number) => new Date(now.getTime() + days * 86_400_000);
const read = (name: string) => readFileSync(path.join(dir, name), 'utf8');
const certificate = (name: string) => new X509Certificate(read(`${name}.crt`));
const node = (name: string, ...hosts: string[]) => ({ kind: 'node', name, hosts }) as const;

function update(order: Partial<CertificateRequest> = {}, at = now): Promise<CertificateState[]> {
  const usual = { subjects: [], days: 365, renewsAll: false, authority: 'keep' } as const;
  return updateCertificates(dir, { ...usual, ...order }, at);
}

/** What was done to each file. */
function changes(states: readonly CertificateState[]): Record<string, string | null> {
  return Object.fromEntries(
    states.map(({ file, change }) => [path.basename(file, '.crt'), change]),
  );
}

describe('certificates', () => {
  it('name the node and its hosts, and are valid with their key', async () => {
    await update({ subjects: [node('n1', 'cache1.example.com', '10.0.0.1'), node('n2', '::2')] });
    expect(readdirSync(dir).sort()).toEqual(
      ['ca', 'client', 'n1', 'n2'].flatMap((name) => [`${name}.crt`, `${name}.key`]),
    );
    for (const name of ['ca', 'client', 'n1', 'n2']) {
      expect(statSync(path.join(dir, `${name}.key`)).mode & 0o777).toBe(0o600);
      expect(isPair({ certificate: read(`${name}.crt`), privateKey: read(`${name}.key`) })).toBe(
        true,
      );
      expect(isIssuedBy(read(`${name}.crt`), read('ca.crt'))).toBe(true);
    }
    const first = certificate('n1');
    expect(first.checkHost('cache1.example.com')).toBeDefined();
    expect(['10.0.0.1', '127.0.0.1'].map((address) => first.checkIP(address))).not.toContain(
      undefined,
    );
    expect(first.checkHost('cache2.example.com')).toBeUndefined();
    const names = alternativeNamesIn(first.subjectAltName);
    expect(['n1', 'n2'].map((id) => isNameOfNode(names, id, ''))).toEqual([true, false]);
    expect(certificate('client').subjectAltName).toBeUndefined();
  });

  it('stay as they are until a third of their time is left, or the hosts change', {
    tags: 'release',
  }, async () => {
    const subjects = [node('n1', 'LOCALHOST', 'a.example'), node('n2', '2001:db8:0::1')];
    await update({ subjects });
    const kept = { ca: null, client: null, n1: null, n2: null };
    expect(changes(await update({ subjects }, afterDays(200)))).toEqual(kept);
    expect(changes(await update({}, afterDays(200)))).toEqual(kept);
    const moved = await update({ subjects: [node('n1', 'b.example')] }, afterDays(200));
    expect(changes(moved)).toEqual({ ...kept, n1: 'renewed with other names' });
    expect(changes(await update({}, afterDays(250)))).toEqual({
      ca: null,
      client: 'renewed',
      n1: null,
      n2: 'renewed',
    });
    expect(certificate('n2').checkIP('2001:db8::1')).toBeDefined();
  });

  it('are issued again if their key was lost, or if asked', async () => {
    await update({ subjects: [node('n1', 'a')] });
    rmSync(path.join(dir, 'n1.key'));
    expect(changes(await update())).toEqual({
      ca: null,
      client: null,
      n1: 'its key did not match',
    });
    const before = read('ca.key');
    const all = { ca: null, client: 'renewed', n1: 'renewed' };
    expect(changes(await update({ renewsAll: true }))).toEqual(all);
    expect(read('ca.key')).toBe(before);
  });

  it('of the old CA are accepted until it is dropped', async () => {
    await update({ subjects: [node('n1', 'a')] });
    const old = read('ca.crt');
    expect(changes(await update({ authority: 'new' }))).toEqual({
      ca: 'new CA added',
      client: 'renewed for the new CA',
      n1: 'renewed for the new CA',
    });
    expect(read('ca.crt').endsWith(old)).toBe(true);
    expect(isIssuedBy(read('n1.crt'), old)).toBe(false);
    expect(changes(await update({ authority: 'only' })).ca).toBe('former CAs removed');
    expect(read('ca.crt')).not.toContain(old);
    expect(isIssuedBy(read('n1.crt'), read('ca.crt'))).toBe(true);
  });

  it('are issued by the old CA if the creation of another one was interrupted', {
    tags: 'release',
  }, async () => {
    await update({ subjects: [node('n1', 'a')] });
    const [old, key] = [read('ca.crt'), read('ca.key')];
    await update({ authority: 'new' });
    writeFileSync(path.join(dir, 'ca.key'), key);
    expect(changes(await update())).toMatchObject({ n1: 'renewed for the new CA' });
    expect(isIssuedBy(read('n1.crt'), old)).toBe(true);
    await update({ authority: 'new' });
    expect(isIssuedBy(read('n1.crt'), read('ca.crt'))).toBe(true);
  });

  it('of others are never overwritten', async () => {
    writeFileSync(path.join(dir, 'n1.key'), 'a key');
    await expect(update({ subjects: [node('n1', 'a')] })).rejects.toThrow(
      /n1.key was not created by/,
    );
    expect(readdirSync(dir)).toEqual(['n1.key']);
    rmSync(path.join(dir, 'n1.key'));
    await update({ subjects: [node('n1', 'a')] });
    writeFileSync(path.join(dir, 'n2.crt'), read('ca.crt'));
    await expect(update({ subjects: [node('n2', 'a')] })).rejects.toThrow(
      /n2.crt was not created by/,
    );
    const client = { kind: 'client', name: 'n1', hosts: [] } as const;
    await expect(update({ subjects: [client] })).rejects.toThrow(
      'n1 is already the name of a node',
    );
    rmSync(path.join(dir, 'ca.key'));
    await expect(update()).rejects.toThrow(/ca.key is missing or empty/);
    writeFileSync(path.join(dir, 'ca.key'), read('n1.key'));
    await expect(update()).rejects.toThrow(/ca.key is not a P-256 key for a certificate/);
  });
});

describe('the command', () => {
  const certs = (...words: string[]) => call('certs', '--dir', dir, ...words);

  it('shows all certificates, and how to use new ones', async () => {
    const { code, out } = await certs('n1=10.0.0.1', '--client', 'app');
    expect(code).toBe(0);
    expect(out).toMatch(/^n1\.crt +n1 +10\.0\.0\.1, localhost, .* created$/m);
    expect(out).toContain(`tls-cert-file: ${path.join(dir, 'n1.crt')}`);
    expect(out).toMatch(/redis-cli --tls --cacert .*ca\.crt --cert .*app\.crt --key .*app\.key/);
    const again = await certs();
    expect(again.out).toMatch(/^app\.crt +app +- +[\d-]+ +-$/m);
    expect(again.out).not.toContain('redis-cli');
  });

  it.each([
    [[], 'specify the nodes, such as n1='],
    [['n1'], "NODE must be ID=HOST[,HOST...], such as n1=cache1.example.com,10.0.0.1, not 'n1'"],
    [['n1=10.0.0.1:7001'], "'10.0.0.1:7001' is neither a host name nor an address"],
    [['ca=a'], 'and cannot be ca'],
    [['n1=a', '--client', '../x'], 'a client name must be'],
    [['n1=a', '--new-ca', '--drop-old-ca'], '--drop-old-ca is a separate step'],
    [['n1=a', '--days', '0'], 'It must be a whole number'],
  ])('refuses %j with exit code 2 and without files', async (words, text) => {
    const { code, error } = await certs(...words);
    expect(error).toContain(text);
    expect([code, readdirSync(dir)]).toEqual([2, []]);
  });
});
