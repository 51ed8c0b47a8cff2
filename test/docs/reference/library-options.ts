/**
 * Reads an option's documented default and checks it against the code. The JSDoc must end with a
 * sentence such as "Defaults to `'1s'`.", "Defaults to 64 MiB." or "Defaults to none."
 */
import { runInNewContext } from 'node:vm';
import ts from 'typescript';
import { parseStoreOptions } from '../../../src/client/keyv/options.js';
import { parseCacheOptions } from '../../../src/client/near/options.js';
import { descendantsOf, findLocal, nameOf, readDescription } from './library-exports.js';

const { loads } = parseCacheOptions({});

/** The defaults that can't be read from an initializer. Null means that the option is unset. */
const indirectDefaults: Readonly<Record<string, unknown>> = {
  'EntryOptions.ttl': loads.ttl,
  'EntryOptions.jitter': loads.jitter,
  'EntryOptions.tags': loads.tags,
  'LoadOptions.missTtl': loads.missMs,
  'LoadOptions.staleFor': loads.staleMs || null,
  'LoadOptions.timeout': loads.timeoutMs || null,
  'LoadOptions.hardTimeout': loads.hardTimeoutMs,
  'LoadOptions.singleFlight': loads.isClusterWide ? 'cluster' : 'process',
  'LoadOptions.backgroundStore': loads.storesInBackground,
  // Unset differs from false, because it is an error if the client has a prefix.
  'KeyPrefixOptions.useClientPrefix': null,
  'KeyvStoreOptions.failFast': parseStoreOptions({ throwOnErrors: true }).failFast,
  // Its initializer of 1 only counts the nodes to start. Sharding is off unless the option is set.
  'LocalOptions.shards': null,
};

/** Makes equal values comparable as text, such as `64 MiB` and `64 * 1024 * 1024`. */
function normalize(value: string): string {
  if (/^(none|no \w+|\[\])$/.test(value)) return 'null';
  const text = value.replace(/ MiB$/, ' * 2 ** 20').replace(/ GiB$/, ' * 2 ** 30');
  return /^[\d_ *]+$/.test(text) ? String(runInNewContext(text)) : text.replaceAll('"', "'");
}

function expandConstant(node: ts.Expression): string {
  if (ts.isAsExpression(node)) return expandConstant(node.expression);
  const constant = findLocal(node.getSourceFile(), node.getText());
  const value = constant && ts.isVariableDeclaration(constant) ? constant.initializer : undefined;
  return (value ?? node).getText();
}

/** Finds every `{ name = value }` and `name ?? value` in the file that declares the option. */
function findDefaults(option: ts.PropertySignature): string[] {
  const name = nameOf(option);
  const defaults = descendantsOf(option.getSourceFile()).flatMap((node) => {
    if (ts.isBindingElement(node) && nameOf(node) === name) return node.initializer ?? [];
    if (!ts.isBinaryExpression(node) || node.operatorToken.getText() !== '??') return [];
    return [name, `options.${name}`].includes(node.left.getText()) ? node.right : [];
  });
  if (defaults.length > 0) return defaults.map(expandConstant);
  return [option.type?.getText() === 'boolean' ? 'false' : 'null'];
}

export function readOption(option: ts.PropertySignature): { text: string; byDefault: string } {
  const doc = readDescription(option).replace(/\s+/g, ' ');
  if (option.questionToken === undefined) return { text: doc, byDefault: 'required' };
  const name = `${nameOf(option.parent)}.${nameOf(option)}`;
  const [, text, byDefault] = /^(.+) Defaults to (.+)\.$/.exec(doc) ?? [];
  if (!text || !byDefault) throw new Error(`${name} needs a description, then "Defaults to ..."`);
  const actual =
    name in indirectDefaults ? [JSON.stringify(indirectDefaults[name])] : findDefaults(option);
  if (actual.some((value) => normalize(value) !== normalize(byDefault.replaceAll('`', '')))) {
    throw new Error(`${name} is documented as ${byDefault}, but defaults to ${actual.join(', ')}`);
  }
  return { text, byDefault };
}
