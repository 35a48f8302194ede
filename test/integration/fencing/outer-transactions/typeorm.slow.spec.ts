import * as typeorm from 'typeorm';
import { useBank } from '../../../support/fencing/bank.fixture.js';
import { listTables, openTypeOrm } from './clients.fixture.js';
import { describeMemory } from './describe-memory.js';
import { describeTypeOrm } from './describe-typeorm.js';

describe.each(['postgres', 'mariadb'] as const)('on %s', (engine) => {
  const bank = useBank(engine, listTables(engine));

  describeTypeOrm(engine, bank, () => typeorm);
  if (engine === 'postgres') describeMemory(() => openTypeOrm(typeorm, engine, bank.url));
});
