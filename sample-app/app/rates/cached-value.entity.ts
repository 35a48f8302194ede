import { Column, Entity, PrimaryColumn } from 'typeorm';

@Entity('cached_values')
export class CachedValue {
  @PrimaryColumn('varchar', { length: 255 })
  name!: string;

  /** JSON. */
  @Column('text')
  value!: string;

  /** In ms since 1970. */
  @Column('bigint')
  expires!: number;
}
