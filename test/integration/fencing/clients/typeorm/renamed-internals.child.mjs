// Imitates a future TypeORM by renaming one member in its source while it loads. Runs a transaction that allows that, and
// one with default options. Prints the warnings and the refusal.
import Module, { createRequire } from 'node:module';
import { Locker, memory } from 'nestjs-locked';

const [url, member] = process.argv.slice(2);

const compile = Module.prototype._compile;
Module.prototype._compile = function (source, file, ...rest) {
  const isRenamed = member !== undefined && /node_modules[\\/]typeorm[\\/]/.test(file);
  const code = isRenamed ? source.replaceAll(new RegExp(`\\b${member}\\b`, 'g'), `${member}Renamed`) : source;
  return compile.call(this, code, file, ...rest);
};

const { DataSource, EntitySchema } = createRequire(import.meta.url)('typeorm');
const { fencedTransaction } = await import('nestjs-locked/typeorm');
process.on('warning', ({ id, message }) => console.log(`${id}: ${message}`));

const Account = new EntitySchema({
  name: 'accounts',
  columns: { id: { type: 'int', primary: true }, balance: { type: 'int' } },
});
const source = await new DataSource({ type: 'postgres', url, entities: [Account], cache: true }).initialize();
// Without `queryRunner`, the write is outside the transaction.
const tolerant = { allow: ['fencing-missing-internal', 'fencing-outside-write', 'fencing-caller-transaction'] };

for (const [id, strict] of [
  [1, tolerant],
  [2, undefined],
]) {
  const locker = new Locker(memory(), { strict });
  await locker
    .using(`accounts:${id}`, (lease) =>
      fencedTransaction(source, lease, () => source.manager.save(Account, { id, balance: 99 })),
    )
    .catch(({ message }) => console.log(`refused: ${message}`));
  await locker.close();
}

await source.destroy();
