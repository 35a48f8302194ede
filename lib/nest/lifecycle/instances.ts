import type { DiscoveryService } from '@nestjs/core';
import { readInstance } from '../metadata/read-instance.js';

/** A provider or controller instance. */
interface Instance {
  readonly instance: object;
  /**
   * `false` if the class is instantiated per request. `instance` is then only a placeholder with the class's prototype.
   */
  readonly isSingleton: boolean;
}

/** Yields each provider and controller instance once, even if several modules provide it. */
export function* discoverInstances(discovery: DiscoveryService): Generator<Instance> {
  const seen = new Set<unknown>();

  for (const wrapper of [...discovery.getProviders(), ...discovery.getControllers()]) {
    const instance = readInstance(wrapper);
    if (typeof instance !== 'object' || instance === null || seen.has(instance)) continue;
    seen.add(instance);
    yield { instance, isSingleton: wrapper.isDependencyTreeStatic() };
  }
}
