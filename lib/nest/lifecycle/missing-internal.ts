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
  logWarning(describe(member, consequence));
}

/** Like {@link warnAboutMissingInternal}, but also records a finding of the application, which `strict` refuses. */
export function reportUnsafeMissingInternal(discovery: DiscoveryService, member: string, consequence: string): void {
  const message = describe(member, consequence);
  getFindings(discovery).set('module-missing-internal', message);
  logWarning(message, 'module-missing-internal');
}

function describe(member: string, consequence: string): string {
  return `nestjs-locked relies on \`${member}\`, which the installed version does not have. ${consequence} Check for an update of nestjs-locked.`;
}
