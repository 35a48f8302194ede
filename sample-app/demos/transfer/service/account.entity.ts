import { Column, Entity, PrimaryColumn } from 'typeorm';

@Entity('transfer_accounts')
export class Account {
  @PrimaryColumn('varchar', { length: 64 })
  id!: string;

  /** The balance, in cents. */
  @Column('integer')
  cents!: number;
}
