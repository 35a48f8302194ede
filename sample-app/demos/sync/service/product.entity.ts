import { Column, Entity, PrimaryColumn } from 'typeorm';

@Entity('catalog_products')
export class Product {
  @PrimaryColumn('integer')
  id!: number;

  /** The rebuild that wrote this row. In a consistent catalog, all products have the same revision. */
  @Column('integer')
  revision!: number;
}
