import { toServerName } from '../../test/support/servers/assert-declared.mjs';
import type { Requirement } from '../support/projects.ts';
import { listPackages } from './inspect.ts';

/** Returns the names that `assertDeclared()` accepts in a spec with these requirements. */
export function listDeclaredNames(requirements: readonly Requirement[]): string[] {
  return requirements.flatMap(({ name, isReplaceable }) => {
    const server = toServerName(name);
    return isReplaceable ? [server] : [server, name, ...listPackages(name)];
  });
}
