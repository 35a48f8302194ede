import { fenceEntity } from 'nestjs-locked/typeorm';
import { Column, DataSource, Entity, PrimaryColumn } from 'typeorm';
import { sqliteDriver } from '../../../support/clients/sqlite-engines.js';

export * from './fencing.js';

@Entity()
export class Item {
  @PrimaryColumn('integer') id!: number;
  @Column('integer') stock!: number;
  @Column('bigint', { nullable: true }) fence!: string | null;
}

export const dataSource = await new DataSource({
  type: 'better-sqlite3',
  driver: sqliteDriver(),
  database: 'items.db',
  entities: [Item, fenceEntity('sqlite')],
  synchronize: true,
}).initialize();
await dataSource.manager.save(Item, { id: 1, stock: 5 });
