// Opens Prisma 8 for the specs, which cannot resolve the packages of this folder themselves.

// Turns off Prisma's telemetry before any of its code is loaded.
process.env.PRISMA_DISABLE_TELEMETRY = '1';

const { defineContract, postgres15, postgresDriver, rel } = await import('@prisma/orm-postgres/contract-builder');
export const { default: postgres } = await import('@prisma/orm-postgres/runtime');

const requiredCapabilities = [...postgres15, ...postgresDriver];

export const contract = defineContract({ requiredCapabilities }, ({ field, model, type }) => {
  const int = () => field.column(type.Int());
  const Item = model('Item', { fields: { id: int().id(), stock: int() } }).sql({ table: 'item' });
  const Entry = model('Entry', { fields: { id: int().id(), account: int() } }).sql({ table: 'entries' });
  const Account = model('Account', {
    fields: { id: int().id(), balance: int() },
    relations: { entries: rel.hasMany(Entry, { by: 'account' }) },
  }).sql({ table: 'accounts' });
  return { models: { Account, Entry, Item } };
});
