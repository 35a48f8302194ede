import type { Settings } from '../../core/contract/options.js';
import { escapeInvisible, quote } from '../../core/util/record-text.js';
import { warn } from '../../core/warnings/warn.js';

type Role = Exclude<Settings['role'], 'cache' | undefined>;

const ROLES: Readonly<Record<Role, { readonly subject: string; readonly advice: string }>> = {
  job: {
    subject: 'A job',
    advice: 'To test that the job does not run, call fake.timeout() instead of fake.busy(), before the job is called.',
  },
  once: { subject: 'once()', advice: 'Free the key, or abort the `signal` of once(), before you await the call.' },
  leader: {
    subject: 'A leader election',
    advice: 'Free the key, or abort the `signal` of lead(), before the test ends.',
  },
};

/**
 * Warns when a test may hang: jobs, leaders and `once()` wait without a limit for a key that the test has made busy.
 */
export class EndlessWaits {
  readonly #messages = new Set<string>();

  /** Warns once about each job, leader or `once()` that waits for the busy key. */
  check(key: string, { role, method }: Settings): void {
    if (!role || role === 'cache') return;
    const { subject, advice } = ROLES[role];
    const caller = method ? escapeInvisible(method) : subject;
    const message = `${caller} waits until the test calls fake.free(${quote(key)}), so the test may hang. ${advice}`;
    if (this.#messages.has(message)) return;
    this.#messages.add(message);
    warn('testing-endless-wait', message);
  }
}
