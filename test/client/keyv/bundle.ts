/** An application that shares one file with Keyv 5, as it does after bundling. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { compileFunction } from 'node:vm';
import type { Keyv } from 'keyv';

interface Tokens {
  readonly keyv: Keyv;
  has(token: string): Promise<boolean>;
  hasMany(tokens: string[]): Promise<boolean[]>;
}

const application = `
class Subclass extends Keyv {}
return class Tokens {
  constructor(store, name = 'Keyv') {
    this.keyv = new { Keyv, Subclass }[name]({ store, throwOnErrors: true });
  }
  async has(token) {
    return this.keyv.store.has('keyv:' + token);
  }
  async hasMany(tokens) {
    return this.keyv.store.hasMany(tokens.map((token) => 'keyv:' + token));
  }
};`;

const file = createRequire(import.meta.url).resolve('keyv');
const source = readFileSync(file, 'utf8') + application;
const run = compileFunction(source, ['module', 'require'], { filename: 'bundle.cjs' });

export const bundle: { Tokens: new (store: object, name?: string) => Tokens } = {
  Tokens: run({}, createRequire(file)),
};
