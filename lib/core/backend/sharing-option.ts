/* Tells the core that a backend is configured as it would be to share its locks with another library. */

/** A property, so that a tracing Proxy around the backend has it too. */
const SHARING_OPTION = Symbol('sharingOption');

/**
 * Remembers the first of `names` that is set in the options of the backend, such as `keyOf` on Redis. The core then
 * does not convert IDs in keys to lower case, because the other library would not (see `key-spelling.ts`).
 */
export function setSharingOption<Backend extends object, Options>(
  backend: Backend,
  options: Options,
  names: readonly (keyof Options & string)[],
): Backend {
  return Object.defineProperty(backend, SHARING_OPTION, { value: names.find((name) => options[name] !== undefined) });
}

/** Returns the name of the option, or `undefined` if only this library takes the locks of the backend. */
export function getSharingOption(backend: object): string | undefined {
  return (backend as { readonly [SHARING_OPTION]?: string })[SHARING_OPTION];
}
