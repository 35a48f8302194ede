// A server that has become a replica answers pings, but refuses every lock. A backend that can tell registers a check
// here, which the health indicator runs. It is not a member of LockBackend, which custom backends implement.

type ReadOnlyCheck = () => Promise<boolean>;

/** A property, because NestJS injects a backend as a Proxy if the application is traced. */
const CHECK = Symbol('read-only check');

export function setReadOnlyCheck(backend: object, check: ReadOnlyCheck): void {
  Object.defineProperty(backend, CHECK, { value: check });
}

/** Asks the backend's server whether it refuses writes. The answer is `false` for a backend without a check. */
export async function runReadOnlyCheck(backend: object): Promise<boolean> {
  if (!(CHECK in backend)) return false;
  const check = backend[CHECK] as ReadOnlyCheck;
  return await check();
}
