/* Names for docs/api/dashboard.md. */
export * from './any.js';

export class AdminGuard {
  canActivate(): boolean {
    return false;
  }
}
