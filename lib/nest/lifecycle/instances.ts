import type { DiscoveryService } from '@nestjs/core';

/** An object that the application has made or was given. */
interface Instance {
  readonly instance: object;
  /** `false`: its class is made anew for each request, and this one is only its prototype's. */
  readonly isSingleton: boolean;
}

/** All providers and controllers, each once, however many modules it is in. */
export function* discoverInstances(discovery: DiscoveryService): Generator<Instance> {
  const seen = new Set<unknown>();
  for (const wrapper of [...discovery.getProviders(), ...discovery.getControllers()]) {
    const instance: unknown = wrapper.instance;
    if (typeof instance !== 'object' || instance === null || seen.has(instance)) continue;
    seen.add(instance);
    yield { instance, isSingleton: wrapper.isDependencyTreeStatic() };
  }
}
