import { existsSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import ts from 'typescript';
import type { Snippet } from './snippet.js';

/** Where the programs of the snippets are written; git and the checks leave it out. */
export const HOME = resolve('.tmp/docs');
const CONTEXTS = resolve('test/package/docs/contexts');
export const STAND_INS = resolve('test/package/docs/stand-ins');

/** A snippet as a module that compiles by itself. */
export interface Program {
  readonly snippet: Snippet;
  readonly path: string;
  readonly source: string;
  /** Lines before those of the snippet. */
  readonly added: number;
}

/** A name that a snippet may use without an import. */
interface Known {
  readonly from: string;
  readonly isType: boolean;
}

/** What a page may use without a word: `contexts/<page>.ts`, else `contexts/any.ts`. */
export function contextOf(page: string): string {
  const own = join(CONTEXTS, `${page.replace(/^.*\/|\.md$/g, '').toLowerCase()}.ts`);
  return existsSync(own) ? own : join(CONTEXTS, 'any.ts');
}

/** Its types when the package itself is not installed here, since only pages speak of it. */
export function standInOf(module: string): string | undefined {
  const file = join(STAND_INS, `${module.replace('/', '__')}.d.ts`);
  return existsSync(file) ? file : undefined;
}

/** The module whose types are in a file of {@link STAND_INS}. */
export function moduleOf(file: string): string {
  return file.replace('__', '/').replace(/\.d\.ts$/, '');
}

/** Makes programs of snippets. */
export class Assembler {
  readonly #options: ts.CompilerOptions;
  readonly #contexts: ts.Program;
  readonly #known = new Map<string, ReadonlyMap<string, Known>>();

  constructor(pages: Iterable<string>) {
    const { config } = ts.readConfigFile('tsconfig.json', (path) => ts.sys.readFile(path)) as { config: object };
    this.#options = { ...ts.parseJsonConfigFileContent(config, ts.sys, resolve('.')).options, types: [], noLib: true };
    this.#contexts = this.#programOf([...new Set([...pages].map(contextOf)), join(CONTEXTS, 'packages.ts')]);
  }

  /** Adds what the page leaves out: the class around a method, and imports. A whole file gets nothing. */
  assemble(snippet: Snippet): Program {
    const { page, line, code, file, kind } = snippet;
    const folder = join(HOME, page.replace(/\.md$/, ''));
    if (file !== undefined) return { snippet, path: join(folder, file), source: code, added: 0 };
    const path = join(folder, `line-${line}.ts`);
    const [imports = ''] = /^(?:import [^;]*;\n+)*/.exec(code) ?? [];
    const isMember = kind === 'members';
    const whole = isMember
      ? `${imports}export class Snippet extends Here {\n${code.slice(imports.length)}}\n`
      : `${code}export {};\n`;
    return { snippet, path, source: `${this.#missingIn(page, whole, path)}\n${whole}`, added: isMember ? 2 : 1 };
  }

  /** Imports of the names that a source uses and does not declare, in one line. */
  #missingIn(page: string, source: string, path: string): string {
    const { used, declared } = namesIn(source);
    const known = this.#knownTo(page);
    const imports = [...used].flatMap((name) => {
      const found = declared.has(name) ? undefined : known.get(name);
      if (!found) return [];
      const from = found.from.startsWith('/')
        ? relative(dirname(path), found.from).replace(/\.ts$/, '.js')
        : found.from;
      return [`import ${found.isType ? 'type ' : ''}{ ${name} } from '${from}';`];
    });
    return imports.join(' ');
  }

  #knownTo(page: string): ReadonlyMap<string, Known> {
    const context = contextOf(page);
    let known = this.#known.get(context);
    if (!known) {
      const packages = this.#contexts.getSourceFile(join(CONTEXTS, 'packages.ts'))?.statements ?? [];
      const specifiers = packages.flatMap((one) => (ts.isExportDeclaration(one) ? (one.moduleSpecifier ?? []) : []));
      const modules = specifiers.map((one) => [(one as ts.StringLiteral).text, one] as const);
      // The context's own names come before those of packages.
      known = new Map([
        ...modules.flatMap(([from, node]) => this.#exportsOf(from, node)),
        ...this.#exportsOf(context, this.#contexts.getSourceFile(context)),
      ]);
      this.#known.set(context, known);
    }
    return known;
  }

  #exportsOf(from: string, node: ts.Node | undefined): [string, Known][] {
    const checker = this.#contexts.getTypeChecker();
    const module = node && checker.getSymbolAtLocation(node);
    return (module ? checker.getExportsOfModule(module) : []).map((symbol) => {
      const isAlias = (symbol.flags & ts.SymbolFlags.Alias) !== 0;
      const { flags } = isAlias ? checker.getAliasedSymbol(symbol) : symbol;
      return [symbol.name, { from, isType: (flags & ts.SymbolFlags.Value) === 0 }];
    });
  }

  /** Reads only what is exported: the types of all that is imported would take ten times as long. */
  #programOf(rootNames: string[]): ts.Program {
    const host = ts.createCompilerHost(this.#options);
    host.resolveModuleNameLiterals = (names, from, redirected, options, file) =>
      names.map((name) => {
        if (!ts.isExportDeclaration(name.parent)) return { resolvedModule: undefined };
        const mode = ts.getModeForUsageLocation(file, name, options);
        return ts.resolveModuleName(name.text, from, options, host, undefined, redirected, mode);
      });
    return ts.createProgram({ rootNames, options: this.#options, host });
  }
}

/** Names that a source speaks of, and those that it declares for all of itself. */
function namesIn(source: string): { used: ReadonlySet<string>; declared: ReadonlySet<string> } {
  const file = ts.createSourceFile('snippet.ts', source, ts.ScriptTarget.ES2022, true);
  const used = new Set<string>();
  const declared = new Set<string>();
  const visit = (node: ts.Node): void => {
    if (ts.isIdentifier(node)) {
      const isMember = ts.isPropertyAccessExpression(node.parent) && node.parent.name === node;
      if (isDeclaredBy(node, file)) declared.add(node.text);
      else if (!isMember) used.add(node.text);
    }
    ts.forEachChild(node, visit);
  };
  visit(file);
  return { used, declared };
}

function isDeclaredBy(name: ts.Identifier, file: ts.SourceFile): boolean {
  const { parent } = name;
  if (ts.isImportSpecifier(parent) || ts.isImportClause(parent)) return true;
  const isNamed =
    ts.isClassDeclaration(parent) ||
    ts.isInterfaceDeclaration(parent) ||
    ts.isFunctionDeclaration(parent) ||
    (ts.isVariableDeclaration(parent) && parent.parent.parent.parent === file);
  return isNamed && parent.name === name;
}
