/*
 * If a class uses `forwardRef()`, NestJS copies each new instance with `Object.assign()`, and injects properties only into
 * the copy. Arrow functions and listeners from the constructor still call the original, which has no LockService.
 *
 * NestJS keeps no reference to the original, and its class may be in use in several applications. So the original is
 * recognised by its dependencies: it holds the same ones as the copy, and the copy's application has constructed at least
 * one of them. A dependency from `useValue` or `useFactory` proves nothing, because applications can share it.
 */

import type { ModulesContainer } from '@nestjs/core';
import { listDependencies, type ProviderWrapper, usesForwardRef } from '../metadata/provider-graph.js';
import { readInstance } from '../metadata/read-instance.js';

/** The providers and controllers that use `forwardRef()`, by class. A class must not keep its applications alive. */
const providersByClass = new WeakMap<object, WeakRef<ProviderWrapper>[]>();

/** Call this before the application constructs its locked classes, so that no other application can claim their instances. */
export function registerCopiedProviders(modules: ModulesContainer): void {
  for (const { providers, controllers } of modules.values()) {
    for (const provider of [...providers.values(), ...controllers.values()]) {
      const type = getClass(provider);
      if (!type || !usesForwardRef(provider)) continue;

      const references = [...listProviders(type), provider].map((known) => new WeakRef(known));
      providersByClass.set(type, references);
    }
  }
}

/** Returns every instance that may be the copy of `original`, or none if its dependencies identify no application. */
export function findCopies(original: object): object[] {
  const providers = listProviders(original.constructor);

  for (const provider of providers) {
    const dependencies = findIdentifyingDependencies(original, provider);
    if (!dependencies) continue;

    const candidates = providers.filter((other) => dependencies.every((value) => hasDependency(other, value)));
    return candidates.map(getCopy);
  }
  return [];
}

/** Returns `undefined` if the two instances differ in a dependency, or the application has constructed none of them. */
function findIdentifyingDependencies(original: object, provider: ProviderWrapper): unknown[] | undefined {
  const dependencies = listDependencies(provider);
  const properties = readProperties(original);
  const common: unknown[] = [];
  let isIdentified = false;

  for (const [name, value] of readProperties(getCopy(provider))) {
    const sources = dependencies.filter((dependency) => isProvidedBy(dependency, value));
    // Only the copy has the dependencies that are injected as properties.
    if (sources.length === 0 || properties.get(name) === undefined) continue;
    if (properties.get(name) !== value) return undefined;

    common.push(value);
    isIdentified ||= sources.every((source) => getClass(source) !== undefined);
  }
  return isIdentified ? common : undefined;
}

/** Also works while the provider's constructor is running, and its copy is still empty. */
function hasDependency(provider: ProviderWrapper, value: unknown): boolean {
  const injected = listDependencies(provider).map(readInstance);
  return [...injected, ...readProperties(getCopy(provider)).values()].includes(value);
}

/** The `instance` of a transient or traced provider can differ from the one that was injected. */
function isProvidedBy(provider: ProviderWrapper, value: unknown): boolean {
  const type = getClass(provider);
  return type ? value instanceof type : value === readInstance(provider);
}

function listProviders(type: object): ProviderWrapper[] {
  return (providersByClass.get(type) ?? []).flatMap((reference) => reference.deref() ?? []);
}

/** Returns `undefined` for a value, a factory or an alias. */
function getClass({ metatype, inject }: ProviderWrapper): NonNullable<ProviderWrapper['metatype']> | undefined {
  return typeof metatype === 'function' && !inject ? metatype : undefined;
}

function getCopy(provider: ProviderWrapper): object {
  return Object(readInstance(provider)) as object;
}

/** Calls no getter. */
function readProperties(instance: object): Map<string, unknown> {
  const descriptors = Object.entries(Object.getOwnPropertyDescriptors(instance));
  return new Map(descriptors.map(([name, descriptor]) => [name, descriptor.value as unknown]));
}
