/**
 * Fake locks and a fake clock for your tests, and the conformance suite for custom backends.
 *
 * @packageDocumentation
 */

export type { BackendFixture } from './conformance/backend-fixture.js';
export { describeLockBackend, type SuiteRunner } from './conformance/describe-lock-backend.js';
export { FakeClock } from './fakes/fake-clock.js';
export { bindLocks, FakeLocks, type FakeLocksOptions, provideFakeLocks } from './fakes/fake-locks.js';
