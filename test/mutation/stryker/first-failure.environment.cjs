const { TestEnvironment } = require('jest-environment-node');

/**
 * Skips all tests after the first failure. One failure kills a mutant, and a mutant that hangs then costs only one
 * timeout.
 */
module.exports = class extends TestEnvironment {
  hasFailed = false;

  handleTestEvent({ name, test }) {
    if (name === 'test_done' && test.errors.length > 0) this.hasFailed = true;
    if (name === 'test_start' && this.hasFailed) test.mode = 'skip';
  }
};
