import { setImmediate, setTimeout } from 'node:timers/promises';
import { Injectable, type Type } from '@nestjs/common';

export const noWork = (): undefined => undefined;

/** Holds a lock until the next iteration of the event loop, so that holders overlap. */
export const briefWork = (): Promise<void> => setImmediate();

/** Returns a function that holds each caller until `count` callers have arrived. */
export function createBarrier(count: number): () => Promise<void> {
  let open: () => void;
  const opened = new Promise<void>((resolve) => (open = resolve));
  let arrived = 0;

  return () => {
    if (++arrived === count) open();
    return opened;
  };
}

/** Waits for something that another process or a timer does. */
export async function waitUntil(isDone: () => boolean | Promise<boolean>): Promise<void> {
  const deadline = performance.now() + 60_000;

  while (!(await isDone())) {
    if (performance.now() > deadline) throw new Error('The condition is still false after 60 s.');
    await setTimeout(50);
  }
}

/** Creates a provider with one decorated method for each key. */
export function defineMethods(keys: readonly string[], decorate: (key: string) => unknown[]): Type {
  @Injectable()
  class Service {}

  for (const [id, key] of keys.entries()) {
    const name = `method${String(id)}`;
    const method = { value: async () => await Promise.resolve(), configurable: true, writable: true };
    const decorators = decorate(key) as MethodDecorator[];
    Object.defineProperty(Service.prototype, name, Reflect.decorate(decorators, Service.prototype, name, method));
  }

  return Service;
}

export async function fetchText(url: string): Promise<string> {
  const response = await fetch(url);
  if (!response.ok) throw new Error(`The route returned status ${String(response.status)}.`);
  return await response.text();
}
