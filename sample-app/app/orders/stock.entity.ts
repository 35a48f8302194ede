import { Column, Entity, PrimaryColumn } from 'typeorm';

/** The remaining stock of one SKU. */
@Entity('flash_sale_stock')
export class Stock {
  @PrimaryColumn('varchar', { length: 64 })
  sku!: string;

  @Column('integer')
  remaining!: number;
}
