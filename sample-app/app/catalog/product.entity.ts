import { Column, Entity, PrimaryColumn } from 'typeorm';

@Entity('catalog_products')
export class Product {
  @PrimaryColumn('integer')
  id!: number;

  /** Which rebuild it comes from. All products of a catalog come from the same one. */
  @Column('integer')
  revision!: number;
}
