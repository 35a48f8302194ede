import { AsyncLocalStorage } from 'node:async_hooks';
import { TestEnvironment } from 'jest-environment-node';
import { OutputGuard } from './output-guard.mjs';

/**
 * The storages that the current spec has used. Node visits every enabled storage for each promise in the process. After a few
 * dozen specs, that would take a third of a worker's time.
 */
const used = new Set();

for (const name of ['run', 'enterWith']) {
  const original = AsyncLocalStorage.prototype[name];
  AsyncLocalStorage.prototype[name] = function (...args) {
    used.add(this);
    return original.apply(this, args);
  };
}

/**
 * Jest's Node environment, which also fails a spec that prints unexpected output, and disables a spec's AsyncLocalStorage
 * instances when the spec ends.
 */
export default class Environment extends TestEnvironment {
  #guard;

  constructor(config, context) {
    super(config, context);
    this.#guard = new OutputGuard(this.global, context.console);
  }

  async handleTestEvent({ name }, { unhandledErrors }) {
    if (name !== 'run_finish') return;
    const error = await this.#guard.finish();
    if (error) unhandledErrors.push(error);
  }

  async teardown() {
    // A spec that fails to load never gets to `run_finish`.
    await this.#guard.finish();
    await super.teardown();
    for (const storage of used) storage.disable();
    used.clear();
  }
}
