import { CallSite } from '../../core/diagnostics/call-site.js';
import { warnOnce } from '../../core/warnings/warn.js';
import type { WarningId } from '../../core/warnings/warning-catalogue.js';

/** Warns once for each call site in the application. */
export function warnAtCallSite(id: WarningId, problem: string, callSite = new CallSite()): void {
  const site = String(callSite);
  warnOnce(id, site === '' ? problem : `${problem} Called from ${site}.`);
}
