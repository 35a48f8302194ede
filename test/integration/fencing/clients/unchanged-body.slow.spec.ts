import { useBank } from '../../../support/fencing/bank.fixture.js';
import { countStoredWrites, TABLES } from './unchanged-body.js';

const bank = useBank('mariadb', TABLES);

it.each(['MikroORM', 'nestjs-cls'])(
  '%s rolls back an unchanged body, with its inner transaction and detached()',
  async (client) => {
    expect(await countStoredWrites(client, bank.url)).toEqual({
      returned: 30,
      thrown: 0,
      inner: 0,
      detached: 0,
      independent: 10,
    });
  },
  120_000,
);
