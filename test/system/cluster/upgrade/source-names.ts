/** Reads names that others rely on from the source, with the compiler's knowledge of its types. */
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';

const root = fileURLToPath(new URL('../../../../', import.meta.url));
const logMethods = /^(trace|debug|info|warn|error|fatal)$/;
/** Exported types refer to each other in circles. Deeper ones are exported themselves. */
const depthMax = 4;

export class SourceNames {
  private readonly program = ts.createProgram({
    rootNames: ['src/client/index.ts', 'src/testing/index.ts', 'cmd/tgcache-node.ts'].map((name) =>
      path.join(root, name),
    ),
    options: {
      target: ts.ScriptTarget.ES2022,
      module: ts.ModuleKind.NodeNext,
      strict: true,
      skipLibCheck: true,
      resolveJsonModule: true,
      types: ['node'],
      typeRoots: [path.join(root, 'node_modules/@types')],
    },
  });
  private readonly checker = this.program.getTypeChecker();

  /** What each export can be used for, such as `NearCache.get` or `nearCache(1).ttl`. */
  exportsOf(...files: readonly string[]): string[] {
    const names = new Set<string>();
    for (const file of files) {
      const module = this.checker.getSymbolAtLocation(this.source(file))!;
      for (const symbol of this.checker.getExportsOfModule(module)) {
        names.add(symbol.name);
        this.addUses(names, symbol.name, this.typeOf(symbol), depthMax);
      }
    }
    return [...names].sort();
  }

  /** The fields of each type that is declared in these folders and files. */
  fieldGroupsIn(...places: readonly string[]): string[] {
    const groups = new Set<string>();
    const visit = (node: ts.Node): void => {
      const isGroup = ts.isInterfaceDeclaration(node) || ts.isTypeLiteralNode(node);
      const fields = isGroup ? this.fieldsOf(this.checker.getTypeAtLocation(node)) : [];
      if (fields.length > 0) groups.add(fields.join(' '));
      ts.forEachChild(node, visit);
    };
    for (const file of places.flatMap((place) => this.filesIn(place))) visit(file);
    return [...groups].sort();
  }

  /** The fields of each line in the log, which is the first argument of a call of the logger. */
  logFields(): string[] {
    const groups = new Set<string>();
    const visit = (node: ts.Node): void => {
      if (ts.isCallExpression(node) && this.isLogCall(node.expression)) {
        const fields = this.fieldsOf(this.checker.getTypeAtLocation(node.arguments[0]!));
        if (fields.length > 0) groups.add(fields.join(' '));
      }
      ts.forEachChild(node, visit);
    };
    for (const file of [...this.filesIn('src/'), ...this.filesIn('cmd/')]) visit(file);
    return [...groups].sort();
  }

  private isLogCall(called: ts.Expression): boolean {
    if (!ts.isPropertyAccessExpression(called) || !logMethods.test(called.name.text)) return false;
    return /\blog(ger)?$/.test(called.expression.getText());
  }

  private source(name: string): ts.SourceFile {
    return this.program.getSourceFile(path.join(root, name))!;
  }

  private filesIn(folder: string): ts.SourceFile[] {
    const start = path.join(root, folder);
    return this.program.getSourceFiles().filter(({ fileName }) => fileName.startsWith(start));
  }

  private typeOf(symbol: ts.Symbol): ts.Type {
    const isAlias = (symbol.flags & ts.SymbolFlags.Alias) !== 0;
    const target = isAlias ? this.checker.getAliasedSymbol(symbol) : symbol;
    const isType = (target.flags & (ts.SymbolFlags.Type | ts.SymbolFlags.Class)) !== 0;
    if (isType) return this.checker.getDeclaredTypeOfSymbol(target);
    return this.checker.getTypeOfSymbol(target);
  }

  private fieldsOf(type: ts.Type): string[] {
    if (type.isUnion()) return [...new Set(type.types.flatMap((one) => this.fieldsOf(one)))].sort();
    if ((type.flags & ts.TypeFlags.Object) === 0 && !type.isIntersection()) return [];
    return this.ownMembers(type).map((member) => member.name);
  }

  /** What packages and the language define is not ours to keep. */
  private ownMembers(type: ts.Type): ts.Symbol[] {
    const isOwn = (member: ts.Symbol) =>
      (member.declarations ?? []).some((declaration) => {
        const { fileName } = declaration.getSourceFile();
        const hidden = ts.ModifierFlags.Private | ts.ModifierFlags.Protected;
        const isHidden = (ts.getCombinedModifierFlags(declaration) & hidden) !== 0;
        return !isHidden && !fileName.includes('/node_modules/');
      });
    return this.checker
      .getPropertiesOfType(type)
      .filter(isOwn)
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  private addUses(names: Set<string>, before: string, type: ts.Type, depth: number): void {
    if (depth === 0) return;
    const parts = type.isUnion() ? type.types : [type];
    for (const part of parts) {
      for (const signature of part.getCallSignatures()) {
        for (const [at, parameter] of signature.getParameters().entries()) {
          const given = this.checker.getTypeOfSymbol(parameter);
          this.addUses(names, `${before}(${at + 1})`, given, depth - 1);
        }
      }
      for (const member of this.ownMembers(part)) {
        const name = `${before}.${member.name}`;
        if (member.name.startsWith('__@') || names.has(name)) continue;
        names.add(name);
        this.addUses(names, name, this.checker.getTypeOfSymbol(member), depth - 1);
      }
    }
  }
}
