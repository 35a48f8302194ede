import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { countStoredWrites, TABLES } from '../unchanged-body.js';

const bank = useBank('postgres', TABLES);

it('@nestjs/sequelize with useCLS() rolls back an unchanged body, and refuses an inner transaction', async () => {
  expect(await countStoredWrites('Sequelize', bank.url)).toEqual({
    returned: 30,
    thrown: 0,
    inner: 0,
    detached: 0,
    independent: 10,
  });
}, 120_000);
