/** What an editor shows for the exports of the package: a text for each, with defaults. */
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { expect, it } from 'vitest';

const root = fileURLToPath(new URL('../../../', import.meta.url));
const files = ['src/client/index.ts', 'src/testing/index.ts'].map((name) => path.join(root, name));
const program = ts.createProgram(files, {
  target: ts.ScriptTarget.ES2022,
  module: ts.ModuleKind.NodeNext,
  strict: true,
  skipLibCheck: true,
  types: ['node'],
  typeRoots: [path.join(root, 'node_modules/@types')],
});
const checker = program.getTypeChecker();
const hidden = ts.ModifierFlags.Private | ts.ModifierFlags.Protected;

/** The exports and their public members, without those of packages and of the language. */
function* exported(): Iterable<readonly [name: string, symbol: ts.Symbol]> {
  for (const file of files) {
    const module = checker.getSymbolAtLocation(program.getSourceFile(file)!)!;
    for (const each of checker.getExportsOfModule(module)) {
      const isAlias = (each.flags & ts.SymbolFlags.Alias) !== 0;
      const symbol = isAlias ? checker.getAliasedSymbol(each) : each;
      yield [each.name, symbol];
      const isVariable = (symbol.flags & ts.SymbolFlags.Variable) !== 0;
      const type = isVariable
        ? checker.getTypeOfSymbol(symbol)
        : checker.getDeclaredTypeOfSymbol(symbol);
      if ((type.flags & ts.TypeFlags.Object) === 0) continue;
      for (const member of checker.getPropertiesOfType(type)) {
        if (isOurs(member)) yield [`${each.name}.${member.name}`, member];
      }
    }
  }
}

function isOurs({ name, declarations = [] }: ts.Symbol): boolean {
  return declarations.some((declaration) => {
    const isOwn = declaration.getSourceFile().fileName.includes('/src/');
    const isHidden = (ts.getCombinedModifierFlags(declaration) & hidden) !== 0;
    return isOwn && !isHidden && !name.startsWith('__@') && name !== 'prototype';
  });
}

it('each export and member has a text, and each option names its default', () => {
  const names: string[] = [];
  const wrong: string[] = [];
  for (const [name, symbol] of exported()) {
    names.push(name);
    const text = ts.displayPartsToString(symbol.getDocumentationComment(checker));
    const isOption = /Options\./.test(name) && (symbol.flags & ts.SymbolFlags.Optional) !== 0;
    if (text === '' || (isOption && !/default/i.test(text))) wrong.push(`${name}: ${text}`);
  }
  expect(names).toContain('NearCacheOptions.ttl');
  expect(names).toContain('ConnectOptions.servers');
  expect(wrong).toEqual([]);
});
