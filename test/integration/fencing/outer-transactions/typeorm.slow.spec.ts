import * as typeorm from 'typeorm';
import { useBank } from '../../../support/fencing/bank.fixture.js';
import { listTables } from './clients.fixture.js';
import { describeTypeOrm } from './describe-typeorm.js';

describe.each(['postgres', 'mariadb'] as const)('on %s', (engine) => {
  describeTypeOrm(engine, useBank(engine, listTables(engine)), () => typeorm);
});
