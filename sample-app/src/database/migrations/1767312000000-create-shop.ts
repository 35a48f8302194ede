import { type MigrationInterface, type QueryRunner, Table } from 'typeorm';

export class CreateShop1767312000000 implements MigrationInterface {
  async up(runner: QueryRunner): Promise<void> {
    await runner.createTable(
      new Table({
        name: 'shop_stock',
        columns: [
          { name: 'sku', type: 'varchar', length: '64', isPrimary: true },
          { name: 'remaining', type: 'integer' },
        ],
      }),
    );
    await runner.createTable(
      new Table({
        name: 'shop_orders',
        columns: [
          { name: 'requestId', type: 'varchar', length: '64', isPrimary: true },
          { name: 'sku', type: 'varchar', length: '64' },
          { name: 'buyer', type: 'varchar', length: '64' },
          { name: 'status', type: 'varchar', length: '16' },
          { name: 'placedAt', type: 'bigint' },
        ],
        indices: [
          { name: 'shop_orders_sku_buyer', columnNames: ['sku', 'buyer'] },
          { name: 'shop_orders_status', columnNames: ['status'] },
        ],
      }),
    );
    // A migration runs once, so a restart does not refill the stock.
    await runner.query(`INSERT INTO shop_stock (sku, remaining) VALUES ('lamp', 100)`);
  }

  async down(runner: QueryRunner): Promise<void> {
    await runner.dropTable('shop_orders');
    await runner.dropTable('shop_stock');
  }
}
