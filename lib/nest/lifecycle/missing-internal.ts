import { logWarning } from '../service/log-warning.js';

/**
 * Reports that a member that is not public API has disappeared. Applications can upgrade NestJS before this package is
 * tested with the new version.
 *
 * @param consequence the guarantee that is lost, and a workaround
 */
export function warnAboutMissingInternal(member: string, consequence: string, { unsafe = false } = {}): void {
  logWarning(
    `nestjs-locked relies on \`${member}\`, which the installed version does not have. ${consequence} Check for an update of nestjs-locked.`,
    unsafe ? 'module-missing-internal' : undefined,
  );
}
