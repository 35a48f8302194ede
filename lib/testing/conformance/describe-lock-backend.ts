import type { BackendFixture } from './backend-fixture.js';
import { freedRules } from './freed-rules.js';
import { grantRules } from './grant-rules.js';
import { inspectionRules } from './inspection-rules.js';
import { leaseRules } from './lease-rules.js';
import { markRules } from './mark-rules.js';
import { queueEntryRules } from './queue-entry-rules.js';
import { queueRules } from './queue-rules.js';
import { releaseRules } from './release-rules.js';
import { type Rules, RuleContext } from './rule-context.js';
import { sharedRules } from './shared-rules.js';
import { generalRules } from './general-rules.js';
import { tokenRules } from './token-rules.js';

/** The `describe` and `it` functions of Jest, Vitest or node:test. */
export interface SuiteRunner {
  /** Declares a group of tests. */
  describe(name: string, body: () => void): unknown;
  /** Declares one test. */
  it(name: string, body: () => Promise<void>): unknown;
}

// Globals of Jest and Vitest. They are only accessed if no runner is passed.
declare const describe: SuiteRunner['describe'];
declare const it: SuiteRunner['it'];

const RULE_GROUPS: Readonly<Record<string, Rules>> = {
  grants: grantRules,
  tokens: tokenRules,
  leases: leaseRules,
  releases: releaseRules,
  freed: freedRules,
  queue: queueRules,
  'queue entries': queueEntryRules,
  shared: sharedRules,
  marks: markRules,
  inspection: inspectionRules,
  general: generalRules,
};

/**
 * Registers the conformance suite, which checks that a backend follows every rule of the `LockBackend` contract. The
 * tests run against the real backend, in real time, with two clients. Each test takes less than 5 s if the backend
 * replies within a few ms. Tests of optional features pass on a backend that lacks the feature.
 *
 * @param name the backend's name in the test output
 * @param make creates the fixture for one test
 * @param runner defaults to the global `describe` and `it`
 */
export function describeLockBackend(
  name: string,
  make: () => Promise<BackendFixture>,
  runner: SuiteRunner = { describe, it },
): void {
  runner.describe(`lock backend ${name}`, () => {
    for (const [group, rules] of Object.entries(RULE_GROUPS)) {
      runner.describe(group, () => {
        for (const [rule, check] of Object.entries(rules)) {
          runner.it(rule, async () => {
            const context = new RuleContext(await make());

            try {
              await context.connect();
              await context.run(check);
            } finally {
              await context.close();
            }
          });
        }
      });
    }
  });
}
