const { TestEnvironment } = require('jest-environment-node');

/** One test that fails kills a mutant: those after it are skipped, and of many that would hang one has hung. */
module.exports = class extends TestEnvironment {
  hasFailed = false;

  handleTestEvent({ name, test }) {
    if (name === 'test_done' && test.errors.length > 0) this.hasFailed = true;
    if (name === 'test_start' && this.hasFailed) test.mode = 'skip';
  }
};
