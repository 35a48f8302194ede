// Reads the built declarations and their TSDoc with TypeDoc, and selects what the reference shows.
import { readFileSync } from 'node:fs';
import { Application, CommentTag, makeRecursiveVisitor, ReflectionKind, TypeScript as ts } from 'typedoc';
import { ROOT, ScriptError } from '../../../scripts/support/script.ts';
import { COMPILER_OPTIONS, ENTRY_POINTS } from './entry-points.mjs';

/** The module in which the plugin puts the types that a public signature uses, but that are not exported. */
const HELPERS = '<internal>';

/** Returns each entry point with its `module`, its own `symbols`, its `reExports` and its `helpers`. */
export async function readEntryPoints() {
  // A symbol belongs to the first entry point that exports it, so the one that re-exports others comes last.
  const [main, ...subpaths] = ENTRY_POINTS;
  const files = [...subpaths, main].map(({ types }) => types);
  const options = {
    entryPoints: files,
    plugin: ['typedoc-plugin-missing-exports'],
    sortEntryPoints: false,
    sort: ['source-order'],
    readme: 'none',
    disableGit: true,
    disableSources: true,
    skipErrorChecking: true,
    excludeExternals: true,
    excludeInternal: true,
    excludeProtected: false,
    logLevel: 'Warn',
  };
  const app = await Application.bootstrapWithPlugins(options, []);
  app.options.setCompilerOptions(files, ts.convertCompilerOptionsFromJson(COMPILER_OPTIONS, ROOT).options, undefined);
  const project = await app.convert();
  if (!project || app.logger.hasErrors() || app.logger.hasWarnings())
    throw new ScriptError('TypeDoc failed, see above.');

  const modules = project.children.toSorted((a, b) => a.id - b.id);
  const entryPoints = ENTRY_POINTS.map((entry) => {
    const module = modules[files.indexOf(entry.types)];
    markDeprecatedExports(module, entry.types);
    const children = module.children.toSorted(byName);
    return {
      ...entry,
      module,
      symbols: children.filter((child) => child.name !== HELPERS && !child.isReference()),
      reExports: children.filter((child) => child.isReference()).map((child) => child.getTargetReflectionDeep()),
    };
  });
  const seen = new Set();
  for (const entry of [...entryPoints.slice(1), entryPoints[0]])
    entry.helpers = findHelpers(entry.symbols, seen).sort(byName);
  return entryPoints;
}

/** TypeDoc ignores a `@deprecated` tag in a list of exports, which deprecates a symbol only for the package's users. */
function markDeprecatedExports(module, file) {
  const source = ts.createSourceFile(file, readFileSync(file, 'utf8'), ts.ScriptTarget.Latest, true);
  for (const specifier of source.statements.flatMap(({ exportClause }) => [...(exportClause?.elements ?? [])])) {
    const tag = ts.getJSDocDeprecatedTag(specifier);
    const comment = tag && getComment(module.getChildByName(specifier.name.text));
    comment?.blockTags.push(new CommentTag('@deprecated', [{ kind: 'text', text: tag.comment }]));
  }
}

const byName = (a, b) => a.name.localeCompare(b.name, 'en');
const isHelper = (symbol) => symbol.parent.name === HELPERS;

/** Returns the helper types that the symbols show, directly or through other helper types, except those in `seen`. */
function findHelpers(symbols, seen) {
  return symbols.flatMap((symbol) => {
    const shown = [{ ...symbol, children: getMembers(symbol) }];
    const helpers = findReferences(shown).filter((found) => isHelper(found) && !seen.has(found));
    for (const helper of helpers) seen.add(helper);
    return [...helpers, ...findHelpers(helpers, seen)];
  });
}

/** Returns the symbols that the declarations or signatures name in their types. */
export function findReferences(declarations) {
  const found = new Set();
  const visitor = makeRecursiveVisitor({
    reference: ({ reflection }) => void (reflection?.parent.kindOf(ReflectionKind.Module) && found.add(reflection)),
    reflection: ({ declaration }) => visit(declaration),
  });
  const visit = ({ type, getSignature, typeParameters = [], parameters = [], signatures = [], children = [] }) => {
    [...typeParameters, ...parameters, ...signatures, ...children].concat(getSignature ?? []).forEach(visit);
    type?.visit(visitor);
  };
  declarations.forEach(visit);
  return [...found];
}

/** Returns the exported classes and interfaces that a symbol extends. */
export function getExportedBases(symbol) {
  return (symbol.extendedTypes ?? []).filter(({ reflection }) => reflection?.children && !isHelper(reflection));
}

/**
 * Returns the members of a symbol, except those that are shown under one of its exported bases. Of the helper types,
 * only options have members that users need to know.
 */
export function getMembers(symbol) {
  if (isHelper(symbol) && !/Options?$/.test(symbol.name)) return [];
  const inherited = getExportedBases(symbol).flatMap(({ reflection }) => reflection.children ?? []);
  const isShown = (member) =>
    member.kindOf(ReflectionKind.Constructor)
      ? !member.inheritedFrom && member.signatures?.some(({ parameters }) => parameters?.length)
      : !member.inheritedFrom || !inherited.some(({ name }) => name === member.name);
  return (symbol.children ?? getLiteralMembers(symbol.type)).filter(isShown);
}

/** Returns the members of the object literals in a type such as `A & ({ b: B } | { c: C })`. */
function getLiteralMembers(type) {
  return type?.types?.flatMap(getLiteralMembers) ?? type?.declaration?.children ?? [];
}

/** Returns the overloads of a function, a constructor, a method, or a class property that holds a function. */
export function getSignatures({ signatures, parent, type }) {
  return signatures ?? (parent.kindOf(ReflectionKind.Class) ? type?.declaration?.signatures : undefined);
}

/** Returns the comment of a declaration, or else that of its first signature. */
export function getComment({ comment, getSignature, signatures, type }) {
  return comment ?? getSignature?.comment ?? (signatures ?? type?.declaration?.signatures)?.[0]?.comment;
}
