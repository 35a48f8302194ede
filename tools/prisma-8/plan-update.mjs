// Sends its parent the operations that `prisma db update` plans, through the API behind that command. The arguments are
// the database's URL, and a JSON object with the primary key of each table that the contract observes.
import { join } from 'node:path';

process.env.PRISMA_DISABLE_TELEMETRY = '1';

const { defineContract, postgres15, postgresDriver } = await import('@prisma/orm-postgres/contract-builder');
const { createPostgresControlClient } = await import('@prisma/orm-postgres/control');

const [connection, observed] = process.argv.slice(2);
const requiredCapabilities = [...postgres15, ...postgresDriver];
const contract = defineContract({ requiredCapabilities }, ({ field, model, type }) => {
  const models = Object.entries(JSON.parse(observed)).map(([table, key]) => {
    const fields = { [key]: field.column(type.String()).id() };
    return [table, model(table, { fields }).sql({ table, control: 'observed' })];
  });
  return { models: Object.fromEntries(models) };
});

const client = createPostgresControlClient({ connection });
const result = await client.dbUpdate({
  contract,
  mode: 'plan',
  migrationsDir: join(import.meta.dirname, 'migrations'),
  invocation: { cwd: import.meta.dirname, dbGiven: true },
});
await client.close();

if (!result.ok) throw new Error(JSON.stringify(result.failure));
process.send(result.value.plan.operations.map(({ label }) => label));
