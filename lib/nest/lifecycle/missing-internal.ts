import type { DiscoveryService } from '@nestjs/core';
import { getFindings } from '../../core/diagnostics/strict-mode.js';
import { logWarning } from '../service/log-warning.js';

/**
 * Reports that a member that is not public API has disappeared. Applications can upgrade NestJS before this package is
 * tested with the new version.
 *
 * @param consequence the guarantee that is lost, and a workaround
 */
export function warnAboutMissingInternal(member: string, consequence: string): void {
  logWarning(`${describe(member)} ${consequence} Check for an update of nestjs-locked.`);
}

/**
 * Like {@link warnAboutMissingInternal}, but also records a finding of the application, which `strict` refuses.
 *
 * @param workaround completes the sentence "If you allow this ID, …"
 */
export function reportUnsafeMissingInternal(
  discovery: DiscoveryService,
  member: string,
  consequence: string,
  workaround: string,
): void {
  const message =
    `${describe(member)} ${consequence} Use a version that has it, or check for an update of nestjs-locked. ` +
    `If you allow this ID, ${workaround}.`;
  getFindings(discovery).set('module-missing-internal', message);
  logWarning(message, 'module-missing-internal');
}

function describe(member: string): string {
  return `nestjs-locked relies on \`${member}\`, which the installed version does not have.`;
}
