import { Comment, ReflectionKind } from 'typedoc';
import { getComment, getMembers } from './model.mjs';

/** NestJS generates these members, so they are documented in the comment of their class. */
const GENERATED = new Set(['LockModule.forRoot', 'LockModule.forRootAsync']);

/**
 * Returns the names of the entry points, exports and members that have no TSDoc. The comment of a class also covers its
 * constructor, and the comment of an overload covers the overloads that follow it.
 */
export function findUndocumented(entryPoints) {
  return entryPoints.flatMap(({ specifier, module, symbols, helpers }) => {
    const members = [...symbols, ...helpers].flatMap((symbol) =>
      getMembers(symbol)
        .filter((member) => !member.kindOf(ReflectionKind.Constructor) && !isDocumented(member))
        .map((member) => `${symbol.name}.${member.name}`)
        .filter((name) => !GENERATED.has(name)),
    );
    return [
      ...(isDocumented(module) ? [] : ['the @packageDocumentation comment']),
      ...symbols.filter((symbol) => !isDocumented(symbol)).map(({ name }) => name),
      ...members,
    ].map((name) => `${specifier}: ${name}`);
  });
}

/** TypeDoc fills in the comment of a base type. That is enough for a member, unless it comes from another package. */
function isDocumented(declaration) {
  const summary = getSummary(declaration);
  const isFromBase = declaration.extendedTypes?.some(
    ({ reflection }) => reflection && getSummary(reflection) === summary,
  );
  const isFromPackage = getComment(declaration)?.sourcePath?.includes('node_modules');
  return summary !== '' && !isFromBase && !isFromPackage;
}

const getSummary = (declaration) => Comment.combineDisplayParts(getComment(declaration)?.summary);
