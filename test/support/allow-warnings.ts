/**
 * Lets the current spec file emit process warnings, log messages and console output that match one of the patterns. They are
 * neither printed nor required, so they may depend on timing. A process warning is matched as `<code> <message>`.
 */
export function allowWarnings(...patterns: RegExp[]): void {
  // Set by jest/output-guard.mjs.
  (globalThis as { allowedWarnings?: RegExp[] }).allowedWarnings?.push(...patterns);
}
