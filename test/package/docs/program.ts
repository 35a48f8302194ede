import { existsSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import ts from 'typescript';
import type { Snippet } from './snippet.js';

/** The folder for the generated programs. Git and the static checks ignore it. */
export const OUTPUT_DIR = resolve('.tmp/docs');
const CONTEXTS_DIR = resolve('test/package/docs/contexts');
export const TYPE_STUBS_DIR = resolve('test/package/docs/type-stubs');

/** A snippet, completed to a module that compiles on its own. */
export interface Program {
  readonly snippet: Snippet;
  readonly path: string;
  readonly source: string;
  /** The number of lines added before the snippet's code. */
  readonly addedLines: number;
}

/** A name that a snippet may use without an import. */
interface ImplicitImport {
  readonly from: string;
  readonly isType: boolean;
}

/**
 * Returns the file with the names that a page may use without declaring them: `contexts/<page>.ts` if it exists, or
 * `contexts/any.ts`.
 */
export function findContextFile(page: string): string {
  const pageContext = join(CONTEXTS_DIR, `${page.replace(/^.*\/|\.md$/g, '').toLowerCase()}.ts`);
  return existsSync(pageContext) ? pageContext : join(CONTEXTS_DIR, 'any.ts');
}

/** Returns the type stub of a package that only the docs use and that is not installed, if there is a stub. */
export function findTypeStub(module: string): string | undefined {
  const file = join(TYPE_STUBS_DIR, `${module.replaceAll('/', '__')}.d.ts`);
  return existsSync(file) ? file : undefined;
}

/** Returns the module name for a file in {@link TYPE_STUBS_DIR}. */
export function toModuleName(file: string): string {
  return file.replaceAll('__', '/').replace(/\.d\.ts$/, '');
}

/** Turns snippets into programs. */
export class Assembler {
  readonly #options: ts.CompilerOptions;
  readonly #contexts: ts.Program;
  readonly #importsByContext = new Map<string, ReadonlyMap<string, ImplicitImport>>();

  constructor(pages: Iterable<string>) {
    const { config } = ts.readConfigFile('tsconfig.json', (path) => ts.sys.readFile(path)) as { config: object };
    this.#options = { ...ts.parseJsonConfigFileContent(config, ts.sys, resolve('.')).options, types: [], noLib: true };
    this.#contexts = this.#createProgram([
      ...new Set([...pages].map(findContextFile)),
      join(CONTEXTS_DIR, 'packages.ts'),
    ]);
  }

  /** Adds what the snippet omits: its imports, and the class around a method. A complete file is left unchanged. */
  assemble(snippet: Snippet): Program {
    const { page, line, code, file, kind } = snippet;
    const folder = join(OUTPUT_DIR, page.replace(/\.md$/, ''));
    if (file !== undefined) return { snippet, path: join(folder, file), source: code, addedLines: 0 };
    const path = join(folder, `line-${line}.ts`);
    const [imports = ''] = /^(?:import [^;]*;\n+)*/.exec(code) ?? [];
    const isMember = kind === 'members';
    const completed = isMember
      ? `${imports}export class Snippet extends SnippetBase {\n${code.slice(imports.length)}}\n`
      : `${code}export {};\n`;
    return {
      snippet,
      path,
      source: `${this.#generateImports(page, completed, path)}\n${completed}`,
      addedLines: isMember ? 2 : 1,
    };
  }

  /** Generates, on a single line, the imports for the names that a source uses but does not declare. */
  #generateImports(page: string, source: string, path: string): string {
    const { used, declared } = collectIdentifiers(source);
    const known = this.#getImplicitImports(page);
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

  #getImplicitImports(page: string): ReadonlyMap<string, ImplicitImport> {
    const context = findContextFile(page);
    let known = this.#importsByContext.get(context);
    if (!known) {
      const packages = this.#contexts.getSourceFile(join(CONTEXTS_DIR, 'packages.ts'))?.statements ?? [];
      const specifiers = packages.flatMap((node) => (ts.isExportDeclaration(node) ? (node.moduleSpecifier ?? []) : []));
      const modules = specifiers.map((node) => [(node as ts.StringLiteral).text, node] as const);
      // Later entries win, so the context's names take precedence over those of packages.
      known = new Map([
        ...modules.flatMap(([from, node]) => this.#listExports(from, node)),
        ...this.#listExports(context, this.#contexts.getSourceFile(context)),
      ]);
      this.#importsByContext.set(context, known);
    }
    return known;
  }

  #listExports(from: string, node: ts.Node | undefined): [string, ImplicitImport][] {
    const checker = this.#contexts.getTypeChecker();
    const module = node && checker.getSymbolAtLocation(node);
    return (module ? checker.getExportsOfModule(module) : []).map((symbol) => {
      const isAlias = (symbol.flags & ts.SymbolFlags.Alias) !== 0;
      const { flags } = isAlias ? checker.getAliasedSymbol(symbol) : symbol;
      return [symbol.name, { from, isType: (flags & ts.SymbolFlags.Value) === 0 }];
    });
  }

  /** Resolves only re-exports. Resolving all imports as well would take ten times as long. */
  #createProgram(rootNames: string[]): ts.Program {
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

/** Returns the identifiers that a source uses, and those that it imports or declares for the whole file. */
function collectIdentifiers(source: string): { used: ReadonlySet<string>; declared: ReadonlySet<string> } {
  const file = ts.createSourceFile('snippet.ts', source, ts.ScriptTarget.ES2022, true);
  const used = new Set<string>();
  const declared = new Set<string>();
  const visit = (node: ts.Node): void => {
    if (ts.isIdentifier(node)) {
      const isMember = ts.isPropertyAccessExpression(node.parent) && node.parent.name === node;
      if (isDeclarationName(node, file)) declared.add(node.text);
      else if (!isMember) used.add(node.text);
    }
    ts.forEachChild(node, visit);
  };
  visit(file);
  return { used, declared };
}

function isDeclarationName(name: ts.Identifier, file: ts.SourceFile): boolean {
  const { parent } = name;
  if (ts.isImportSpecifier(parent) || ts.isImportClause(parent)) return true;
  const isNamed =
    ts.isClassDeclaration(parent) ||
    ts.isInterfaceDeclaration(parent) ||
    ts.isTypeAliasDeclaration(parent) ||
    ts.isFunctionDeclaration(parent) ||
    (ts.isVariableDeclaration(parent) && parent.parent.parent.parent === file);
  return isNamed && parent.name === name;
}
