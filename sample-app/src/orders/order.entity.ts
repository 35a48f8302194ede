import { Column, Entity, Index, PrimaryColumn } from 'typeorm';

/** An order of one item. The request ID is the primary key, so a retried request cannot create a second order. */
@Entity('shop_orders')
@Index('shop_orders_sku_buyer', ['sku', 'buyer'])
@Index('shop_orders_status', ['status'])
export class Order {
  @PrimaryColumn('varchar', { length: 64 })
  requestId!: string;

  @Column('varchar', { length: 64 })
  sku!: string;

  @Column('varchar', { length: 64 })
  buyer!: string;

  /** A pending order has reserved its item, but the outcome of its payment is not known yet. */
  @Column('varchar', { length: 16 })
  status!: 'pending' | 'paid' | 'declined';

  /** In ms since the Unix epoch. Some drivers return a `bigint` as a string. */
  @Column('bigint', { transformer: { from: Number, to: (ms: number) => ms } })
  placedAt!: number;
}
