import { CallSite } from '../../core/diagnostics/call-site.js';
import { warnOnce } from '../../core/util/warn.js';

/** Warns once for each call site in the application. */
export function warnAtCallSite(problem: string, callSite = new CallSite()): void {
  const site = String(callSite);
  warnOnce('FENCING', site === '' ? problem : `${problem} Called from ${site}.`);
}
