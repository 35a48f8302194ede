import { addScope, hasScope, type ScopeSet } from '../../../lib/core/lease/scope-set.js';

function countLinks(set: ScopeSet<number> | undefined): number {
  return set ? 1 + countLinks(set.rest) : 0;
}

describe('a set of scopes', () => {
  const SCOPES = Array.from({ length: 1_000 }, (_, i) => i);

  it('keeps the scopes of the async context, and lists them only once', () => {
    let set: ScopeSet<number> | undefined;
    let listings = 0;
    const listCurrent = (): number[] => {
      listings++;
      return [...SCOPES, -1];
    };

    for (const scope of SCOPES) set = addScope(set, scope, listCurrent);

    expect(SCOPES.filter((scope) => !hasScope(set, scope))).toEqual([]);
    expect(hasScope(set, -1)).toBe(false);
    expect(listings).toBe(1);
  });

  it.each<[string, (step: number) => number]>([
    ['each scope ends before the next', (step) => step],
    ['the same scope is added again', () => 0],
  ])('stays small if %s', (_, getScope) => {
    let set: ScopeSet<number> | undefined;
    for (const scope of SCOPES.map(getScope)) set = addScope(set, scope, () => [scope]);
    expect(countLinks(set)).toBeLessThan(4);
  });
});
