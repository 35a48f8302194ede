import type { Uses } from '../trial.js';
import { APPLICATION_USES } from './application.js';
import { BACKEND_USES } from './backends.js';
import { CALL_USES } from './calls.js';
import { DECORATOR_USES } from './decorators.js';
import { EVENT_USES } from './events.js';
import { JOB_USES } from './jobs.js';
import { NESTED_USES } from './nested-calls.js';
import { OBSERVABLE_USES } from './observables.js';
import { OPERATION_USES } from './operations.js';
import { RECIPE_USES } from './recipes.js';
import { TRANSACTION_USES } from './transactions.js';

const GROUPS: Readonly<Record<string, Uses>> = {
  calls: CALL_USES,
  nested: NESTED_USES,
  decorators: DECORATOR_USES,
  Observables: OBSERVABLE_USES,
  events: EVENT_USES,
  jobs: JOB_USES,
  recipes: RECIPE_USES,
  transactions: TRANSACTION_USES,
  operations: OPERATION_USES,
  application: APPLICATION_USES,
  backends: BACKEND_USES,
};

/** Each name starts with its group, so that `--only jobs:` selects a group. A name has no comma, which `--only` splits at. */
export const USES: Uses = Object.fromEntries(
  Object.entries(GROUPS).flatMap(([group, uses]) =>
    Object.entries(uses).map(([name, use]) => [`${group}: ${name}`, use]),
  ),
);
