import { refuseUnloaded } from '../../core/backend/driver-package.js';

/**
 * Loads TypeORM for those who are asked for it by an option. They must not import it statically, nor may what they reach: bundlers
 * would ask for it in applications that keep their locks elsewhere. An `import()` in a `try` block they let pass.
 *
 * @throws LockOptionsError with the command that installs `packages`, when it is missing
 */
export async function loadTypeOrm(option: string, packages: string): Promise<typeof import('typeorm')> {
  try {
    return await import('typeorm');
  } catch (cause) {
    return refuseUnloaded(cause, option, packages);
  }
}
