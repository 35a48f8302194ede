import { AsyncLocalStorage } from 'node:async_hooks';
import { TestEnvironment } from 'jest-environment-node';
import { listDeclaredNames } from '../../../scripts/requirements/declared.mjs';
import { listRequirements } from '../../../scripts/support/projects.mjs';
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

/** Tells `assertDeclared()` what the next spec and its child processes may start. */
function declareRequirements(project) {
  process.env.LOCKED_DECLARED = listDeclaredNames(listRequirements([project], process.env)).join(',');
}

/**
 * Jest's Node environment, which also fails a spec that prints unexpected output, and disables a spec's AsyncLocalStorage
 * instances when the spec ends.
 */
export default class Environment extends TestEnvironment {
  #guard;

  constructor(config, context) {
    // Before the spec gets its copy of the variables.
    declareRequirements(config.projectConfig.displayName.name);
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
