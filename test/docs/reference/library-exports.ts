/**
 * Reads the library's exports and their JSDoc. It only parses the files that it needs, because
 * running the type checker would take several seconds.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import ts from 'typescript';

/** An export or one of its members. */
export type Declaration = ts.NamedDeclaration;

export function parseFile(file: string, text = readFileSync(file, 'utf8')): ts.SourceFile {
  return ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true);
}

export const nameOf = (node: Declaration): string => node.name?.getText() ?? '';

function parseModule(specifier: ts.Expression): ts.SourceFile {
  const relative = (specifier as ts.StringLiteral).text.replace(/\.js$/, '.ts');
  return parseFile(path.join(path.dirname(specifier.getSourceFile().fileName), relative));
}

/** Finds a top-level declaration in a file, without following imports. */
export function findLocal(file: ts.SourceFile, name: string): Declaration | undefined {
  return file.statements
    .flatMap((node): readonly Declaration[] =>
      ts.isVariableStatement(node)
        ? node.declarationList.declarations
        : [node as ts.DeclarationStatement],
    )
    .find((node) => nameOf(node) === name);
}

function resolve(file: ts.SourceFile, name: string): Declaration {
  const local = findLocal(file, name);
  if (local !== undefined) return local;
  for (const { importClause, moduleSpecifier } of file.statements.filter(ts.isImportDeclaration)) {
    const names = importClause?.namedBindings;
    if (names && ts.isNamedImports(names) && names.elements.map(nameOf).includes(name)) {
      return resolve(parseModule(moduleSpecifier), name);
    }
  }
  throw new Error(`cannot find ${name} in ${file.fileName}`);
}

export function readExports(entryPoint: string): Declaration[] {
  return parseFile(entryPoint).statements.flatMap((node) => {
    const { exportClause, moduleSpecifier } = node as ts.ExportDeclaration;
    if (!exportClause || !moduleSpecifier || !ts.isNamedExports(exportClause)) {
      throw new Error(`only named re-exports are supported: ${node.getText()}`);
    }
    const file = parseModule(moduleSpecifier);
    return exportClause.elements.map((element) => resolve(file, nameOf(element)));
  });
}

export function readDescription(node: Declaration): string {
  const doc = ts.getJSDocCommentsAndTags(node).filter(ts.isJSDoc).at(-1);
  const text = ts.getTextOfJSDocComment(doc?.comment);
  if (!text) throw new Error(`${nameOf(node)} has no description`);
  return text;
}

export function descendantsOf(node: ts.Node): ts.Node[] {
  const found = [node];
  for (const each of found) each.forEachChild((child) => void found.push(child));
  return found;
}

/** Returns the keys in a type such as `'a' | 'b'` or `(typeof names)[number]`. */
function keysIn(type: ts.Node): string[] {
  return descendantsOf(type).flatMap((node) => {
    if (ts.isStringLiteral(node)) return [node.text];
    if (!ts.isTypeQueryNode(node)) return [];
    return keysIn(resolve(node.getSourceFile(), node.exprName.getText()));
  });
}

function inheritedFrom(base: ts.NodeWithTypeArguments): readonly Declaration[] {
  const name = base.getChildAt(0).getText();
  // node-redis documents its own options.
  if (name.startsWith('redis.')) return [];
  if (name !== 'Pick' && name !== 'Omit') return membersOf(resolve(base.getSourceFile(), name));
  const [type, keys] = base.typeArguments!;
  const isKept = (node: Declaration) => keysIn(keys!).includes(nameOf(node)) === (name === 'Pick');
  return inheritedFrom(type!).filter(isKept);
}

function isPublic(node: Declaration): boolean {
  const hidden = ts.ModifierFlags.NonPublicAccessibilityModifier | ts.ModifierFlags.Static;
  return (ts.getCombinedModifierFlags(node) & hidden) === 0;
}

/** Returns the public members, including inherited options. Overloads appear once each. */
export function membersOf(node: Declaration): readonly Declaration[] {
  if (ts.isInterfaceDeclaration(node)) {
    return [...node.members, ...(node.heritageClauses?.[0]?.types.flatMap(inheritedFrom) ?? [])];
  }
  if (ts.isClassDeclaration(node)) {
    return node.members
      .flatMap((member): Declaration[] =>
        ts.isConstructorDeclaration(member)
          ? member.parameters.filter((each) => ts.isParameterPropertyDeclaration(each, member))
          : [member],
      )
      .filter(isPublic);
  }
  if (!ts.isVariableDeclaration(node)) return [];
  if (node.type && ts.isTypeLiteralNode(node.type)) return node.type.members;
  return descendantsOf(node).find(ts.isObjectLiteralExpression)?.properties ?? [];
}
