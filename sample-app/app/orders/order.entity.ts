import { Column, Entity, Index, PrimaryColumn } from 'typeorm';

/** The sale of one item. The request ID is the primary key, so a retried request cannot create a second order. */
@Entity('flash_sale_orders')
@Index(['sku', 'buyer'])
export class Order {
  @PrimaryColumn('varchar', { length: 64 })
  requestId!: string;

  @Column('varchar', { length: 64 })
  sku!: string;

  @Column('varchar', { length: 64 })
  buyer!: string;
}
