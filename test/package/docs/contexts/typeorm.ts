import { Column, Entity, PrimaryColumn } from 'typeorm';

export * from './fencing.js';

@Entity()
export class Account {
  @PrimaryColumn('integer')
  id!: number;

  @Column('integer')
  balance!: number;
}
