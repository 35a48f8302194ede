// Fails at the step that FAILING_STEP names, with a message that shows the seed in use.
import { SEED, useHarnessSeed } from '../../../support/rounds.js';

const failingStep = process.env['FAILING_STEP'];
const seed = process.env['USES_HARNESS'] ? useHarnessSeed() : SEED;

function assertStepPasses(step: string): void {
  if (step === failingStep) throw new Error(`Used the seed ${seed}`);
}

assertStepPasses('loading');
beforeAll(() => assertStepPasses('beforeAll'));
afterEach(() => assertStepPasses('afterEach'));
afterAll(() => assertStepPasses('afterAll'));

it('runs', () => {
  if (failingStep === 'output') process.stdout.write(`Used the seed ${seed}`);
  assertStepPasses('test');
});
