/* Names for docs/guides/dashboard.md. */
export * from './any.js';

export class AdminGuard {
  canActivate(): boolean {
    return false;
  }
}
