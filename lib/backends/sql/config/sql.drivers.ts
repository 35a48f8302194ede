import { checkDriverVersion, type VersionRequirement } from '../../../core/backend/driver-package.js';

const TYPEORM = { minimum: '0.3.0' };

const DRIVERS = {
  /** The first version with `allowExitOnIdle`, which lets a process exit while it has idle connections. */
  pg: { minimum: '8.7.0' },
  /** Needed for `enableKeepAlive`. */
  mysql2: { minimum: '2.2.5' },
} satisfies Record<string, VersionRequirement>;

/** Older versions of mysql2 ignore `verifyIdentity`, and accept any certificate from a trusted authority. */
const MYSQL2_WITH_VERIFY_IDENTITY = { minimum: '3.0.0' };

/**
 * Checks the installed versions of TypeORM and of the database driver.
 *
 * @param customDriver a driver that the user passes to TypeORM. Its version is unknown, so it is not checked
 * @throws LockBackendError with the required version, if a package is too old
 */
export function checkTypeOrmDriver(driver: keyof typeof DRIVERS, backend: string, customDriver: unknown): void {
  checkDriverVersion('typeorm', TYPEORM, backend);
  if (customDriver === undefined) checkSqlDriverVersion(driver, backend);
}

/** @throws LockBackendError with the required version, if the driver is too old */
export function checkSqlDriverVersion(driver: keyof typeof DRIVERS, backend: string): void {
  checkDriverVersion(driver, DRIVERS[driver], backend);
}

/** @throws LockBackendError if `ssl` asks for host name verification and mysql2 is too old to do it */
export function checkVerifyIdentitySupport(ssl: unknown, backend: string): void {
  const { verifyIdentity } = Object(ssl) as { verifyIdentity?: unknown };
  if (verifyIdentity === true) checkDriverVersion('mysql2', MYSQL2_WITH_VERIFY_IDENTITY, backend);
}
