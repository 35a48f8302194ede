export type { BackendFixture } from './conformance/backend-suite.fixture.js';
export { describeLockBackend, type SuiteRunner } from './conformance/backend-suite.js';
export { FakeClock } from './fakes/fake-clock.js';
export { bindLocks, FakeLocks, provideFakeLocks } from './fakes/fake-locks.js';
