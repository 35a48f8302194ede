/**
 * An immutable set of scopes (see `lease-scope.ts`), as a linked list. A value that passes through many locked Observables
 * adds the scope of each, so adding must not copy the set.
 */
export interface ScopeSet<Scope> {
  readonly scope: Scope;
  readonly rest: ScopeSet<Scope> | undefined;
  /** How many scopes can be added before the set is pruned again. */
  readonly room: number;
}

/**
 * Returns a set with one more scope. Now and then, it drops repeated scopes, and those that the async context no longer has.
 * Otherwise the set would grow for ever if each subscriber starts the next call.
 *
 * @param listCurrent returns the scopes of the current async context
 */
export function addScope<Scope>(
  set: ScopeSet<Scope> | undefined,
  scope: Scope,
  listCurrent: () => readonly Scope[],
): ScopeSet<Scope> {
  if (!set) return { scope, rest: undefined, room: 0 };
  if (set.room > 0) return { scope, rest: set, room: set.room - 1 };

  const members = new Set<Scope>();
  for (let link: typeof set.rest = set; link; link = link.rest) members.add(link.scope);

  const current = listCurrent();
  return { scope, rest: toScopeSet(current.filter((each) => members.has(each))), room: current.length };
}

export function toScopeSet<Scope>(scopes: readonly Scope[]): ScopeSet<Scope> | undefined {
  let set: ScopeSet<Scope> | undefined;
  for (const scope of scopes) set = { scope, rest: set, room: 0 };
  return set;
}

export function hasScope<Scope>(set: ScopeSet<Scope> | undefined, scope: Scope): boolean {
  let link = set;
  while (link && link.scope !== scope) link = link.rest;
  return link !== undefined;
}
