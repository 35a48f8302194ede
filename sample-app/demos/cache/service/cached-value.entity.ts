import { Column, Entity, PrimaryColumn } from 'typeorm';

@Entity('cached_values')
export class CachedValue {
  @PrimaryColumn('varchar', { length: 255 })
  name!: string;

  /** The value, serialised as JSON. */
  @Column('text')
  value!: string;

  /** The expiry time, in ms since the Unix epoch. */
  @Column('bigint')
  expires!: number;
}
