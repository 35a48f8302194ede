import { checkDriverVersion, type VersionRequirement } from '../../../core/backend/driver-package.js';

const TYPEORM = { minimum: '0.3.0' };

const DRIVERS = {
  /** Lets a process end although it has idle connections. */
  pg: { minimum: '8.7.0' },
  /** Keeps connections alive. */
  mysql2: { minimum: '2.2.5' },
} satisfies Record<string, VersionRequirement>;

/** Older ones ignore `verifyIdentity`, and take every certificate of a known authority. */
const CHECKS_NAMES = { minimum: '3.0.0' };

/**
 * Looks at the packages that a SQL store stands on when TypeORM opens it.
 *
 * @param given a driver that the user hands to TypeORM instead: its version is not known
 * @throws LockBackendError which names the version that is needed
 */
export function checkTypeOrmDriver(driver: keyof typeof DRIVERS, backend: string, given: unknown): void {
  checkDriverVersion('typeorm', TYPEORM, backend);
  if (given === undefined) checkSqlDriverVersion(driver, backend);
}

/** @throws LockBackendError which names the version that is needed */
export function checkSqlDriverVersion(driver: keyof typeof DRIVERS, backend: string): void {
  checkDriverVersion(driver, DRIVERS[driver], backend);
}

/** @throws LockBackendError when the name of the host is to be checked in its certificate, and mysql2 is too old for it */
export function checkVerifyIdentitySupport(ssl: unknown, backend: string): void {
  const { verifyIdentity } = Object(ssl) as { verifyIdentity?: unknown };
  if (verifyIdentity === true) checkDriverVersion('mysql2', CHECKS_NAMES, backend);
}
