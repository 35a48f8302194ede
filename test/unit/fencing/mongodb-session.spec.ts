import { MongoClient } from 'mongodb';
import { startRun } from '../../../lib/fencing/clients/mongodb/late-operations.js';
import { captureWarnings } from '../../support/capture-warnings.js';

const warnings = captureWarnings();

it('a session of the MongoDB driver has the members that refuse late operations', () => {
  // Starting a session does not connect.
  startRun(new MongoClient('mongodb://127.0.0.1:1').startSession());
  expect(warnings).toEqual([]);
});

it('an imitation of a session without them causes each warning once', () => {
  for (let i = 0; i < 2; i++)
    startRun({ startTransaction() {}, commitTransaction() {}, abortTransaction() {}, endSession() {} } as never);
  expect(warnings).toEqual([
    expect.stringMatching(/no `incrementTransactionNumber`.*unsafe/),
    expect.stringMatching(/no `serverSession`.*unsafe/),
  ]);
});
