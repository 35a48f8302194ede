import { Column, Entity, PrimaryColumn } from 'typeorm';

/** The remaining stock of one SKU. */
@Entity('shop_stock')
export class Stock {
  @PrimaryColumn('varchar', { length: 64 })
  sku!: string;

  @Column('integer')
  remaining!: number;
}
