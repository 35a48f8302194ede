/*
 * Predicts which providers NestJS waits for before it creates another one, for `options-cycle.ts` and
 * `client-modules.ts`. It reads metadata, because NestJS records a dependency only while it resolves it.
 */

import type { InjectionToken } from '@nestjs/common';
import type { ModulesContainer } from '@nestjs/core';
import { isObject } from '../../core/util/is-object.js';

type NestModule = NonNullable<ReturnType<ModulesContainer['get']>>;
export type ProviderWrapper = NonNullable<ReturnType<NestModule['providers']['get']>>;

/** Metadata keys of `@Inject`, which are not public API. */
const INJECTED_PARAMETERS = 'self:paramtypes';
const INJECTED_PROPERTIES = 'self:properties_metadata';

/** Returns the providers that NestJS injects into this one. */
export function listDependencies(dependent: ProviderWrapper): ProviderWrapper[] {
  const { host } = dependent;
  if (!host) return [];
  return listTokens(dependent).flatMap((token) => findProvider(host, token as InjectionToken) ?? []);
}

/** Returns the providers that this one depends on, directly or through others. */
export function listAllDependencies(dependent: ProviderWrapper): ProviderWrapper[] {
  const found = new Set(listDependencies(dependent));

  // The loop also visits the entries that it adds.
  for (const provider of found) {
    for (const dependency of listDependencies(provider)) found.add(dependency);
  }

  return [...found];
}

/** NestJS does not wait for a provider that uses `forwardRef()`, but injects its unfinished instance. */
export function usesForwardRef(provider: ProviderWrapper): boolean {
  return listTokens(provider).some((token) => isObject(token) && 'forwardRef' in token);
}

function listTokens({ metatype, inject }: ProviderWrapper): unknown[] {
  if (inject) return inject.map(getFactoryToken);
  return typeof metatype === 'function' ? [...listParameterTokens(metatype), ...listPropertyTokens(metatype)] : [];
}

/** An entry of `inject` is a token, or `{ token, optional }`. */
function getFactoryToken(entry: unknown): unknown {
  return typeof entry === 'object' && entry !== null && 'token' in entry ? entry.token : entry;
}

function listParameterTokens(type: object): unknown[] {
  const tokens = [...readList('design:paramtypes', type)];
  const injected = readList(INJECTED_PARAMETERS, type) as { index: number; param: unknown }[];
  for (const { index, param } of injected) tokens[index] = param;
  return tokens;
}

function listPropertyTokens(type: object): unknown[] {
  const injected = readList(INJECTED_PROPERTIES, type) as { type: unknown }[];
  return injected.map((property) => property.type);
}

function readList(key: string, type: object): unknown[] {
  const list: unknown = Reflect.getMetadata(key, type);
  return Array.isArray(list) ? list : [];
}

/** A module's own provider comes first, and then the first one that an import exports. Global modules are imports too. */
function findProvider(host: NestModule, token: InjectionToken): ProviderWrapper | undefined {
  return host.providers.get(token) ?? findExport(listImports(host), token, new Set());
}

function findExport(
  modules: NestModule[],
  token: InjectionToken,
  visited: Set<NestModule>,
): ProviderWrapper | undefined {
  for (const current of modules) {
    if (visited.has(current)) continue;
    visited.add(current);
    const own = current.exports.has(token) ? current.providers.get(token) : undefined;
    const provider = own ?? findExport(listReexports(current), token, visited);
    if (provider) return provider;
  }

  return undefined;
}

function listReexports(host: NestModule): NestModule[] {
  return listImports(host).filter(({ metatype }) => host.exports.has(metatype));
}

/** NestJS tolerates `undefined` among the imports. */
function listImports(host: NestModule): NestModule[] {
  return [...host.imports].filter(Boolean);
}
