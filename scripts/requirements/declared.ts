import { toServerName } from '../../test/support/servers/assert-declared.mjs';
import { listPackages } from './inspect.ts';

/**
 * Returns the names that `assertDeclared()` accepts in a spec with these requirements.
 *
 * @param {{ name: string, isReplaceable: boolean }[]} requirements
 */
export function listDeclaredNames(requirements) {
  return requirements.flatMap(({ name, isReplaceable }) => {
    const server = toServerName(name);
    return isReplaceable ? [server] : [server, name, ...listPackages(name)];
  });
}
