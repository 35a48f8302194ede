import { Column, Entity, PrimaryColumn } from 'typeorm';

@Entity('transfer_accounts')
export class Account {
  @PrimaryColumn('varchar', { length: 64 })
  id!: string;

  /** What is in it. */
  @Column('integer')
  cents!: number;
}
