import type { ModulesContainer } from '@nestjs/core';

type AnyModule = ReturnType<ModulesContainer['get']> & {};

/**
 * NestJS starts the modules that are farthest from the root first, and ends them last. Global modules are the farthest, and among
 * those the one that was imported first. This puts a module before or after all others.
 */
export const FARTHEST = Infinity;
export const NEAREST = -Infinity;

/** Gives all modules of one class this distance. */
export function setModuleDistance(modules: ModulesContainer, type: unknown, distance: number): void {
  for (const module of modules.values()) if (module.metatype === type) module.distance = distance;
}

/**
 * What others give to a module with this import is there before it, and after it. Global modules are imported everywhere, and keep their
 * place. So do those that have imports themselves: these would be there too late.
 */
export function closeSiblingImportsLast(modules: ModulesContainer, type: unknown): void {
  for (const { imports } of modules.values()) {
    const given = importsOf(imports);
    if (!given.some(({ metatype }) => metatype === type)) continue;
    for (const module of given)
      if (module.distance !== NEAREST && importsOf(module.imports).length === 0) module.distance = FARTHEST;
  }
}

/** Without global ones. NestJS 11 has `undefined` for an import that it could not resolve. */
function importsOf(imports: AnyModule['imports']): AnyModule[] {
  return [...(imports as Set<AnyModule | undefined>)].filter(
    (module) => module !== undefined && !module.isGlobal,
  ) as AnyModule[];
}
