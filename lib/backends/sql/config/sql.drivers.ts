import { checkDriver, type Needed } from '../../../core/backend/driver-package.js';

const TYPEORM = { least: '0.3.0' };

const DRIVERS = {
  /** Lets a process end although it has idle connections. */
  pg: { least: '8.7.0' },
  /** Keeps connections alive. */
  mysql2: { least: '2.2.5' },
} satisfies Record<string, Needed>;

/** Older ones ignore `verifyIdentity`, and take every certificate of a known authority. */
const CHECKS_NAMES = { least: '3.0.0' };

/**
 * Looks at the packages that a SQL store stands on when TypeORM opens it.
 *
 * @param given a driver that the user hands to TypeORM instead: its version is not known
 * @throws LockBackendError which names the version that is needed
 */
export function checkSqlDriver(driver: keyof typeof DRIVERS, backend: string, given: unknown): void {
  checkDriver('typeorm', TYPEORM, backend);
  if (given === undefined) checkOwnDriver(driver, backend);
}

/** @throws LockBackendError which names the version that is needed */
export function checkOwnDriver(driver: keyof typeof DRIVERS, backend: string): void {
  checkDriver(driver, DRIVERS[driver], backend);
}

/** @throws LockBackendError when the name of the host is to be checked in its certificate, and mysql2 is too old for it */
export function checkNameIsChecked(ssl: unknown, backend: string): void {
  const { verifyIdentity } = Object(ssl) as { verifyIdentity?: unknown };
  if (verifyIdentity === true) checkDriver('mysql2', CHECKS_NAMES, backend);
}
