import { MongoClient } from 'mongodb';
import { startRun } from '../../../lib/fencing/clients/mongodb/late-operations.js';
import { UnitOfWork } from '../../../lib/fencing/transaction/scope/unit-of-work.js';
import { captureWarnings } from '../../support/capture-warnings.js';

const warnings = captureWarnings();
const client = new MongoClient('mongodb://127.0.0.1:1');

it('a session of the MongoDB driver has the members that refuse late operations', () => {
  // Starting a session does not connect.
  startRun(client, client.startSession(), new UnitOfWork());
  expect(warnings).toEqual([]);
});

it('an imitation of a session without them causes each warning once', () => {
  for (let i = 0; i < 2; i++) {
    const session = { startTransaction() {}, commitTransaction() {}, abortTransaction() {}, endSession() {} };
    startRun(client, session as never, new UnitOfWork());
  }
  expect(warnings).toEqual([
    expect.stringMatching(/no `incrementTransactionNumber`.*unsafe/),
    expect.stringMatching(/no `serverSession`.*unsafe/),
  ]);
});
