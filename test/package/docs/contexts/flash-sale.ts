import { Column, Entity, PrimaryColumn, PrimaryGeneratedColumn } from 'typeorm';

export { EntityManager, Item } from './transaction-checklist.js';

export class Wallet {
  id!: number;
  balance!: number;
}

export const canPay = (balance: number, amount: number): boolean => amount <= balance;

@Entity()
export class Buyer {
  @PrimaryColumn('integer') id!: number;
  @Column('integer') points!: number;
}

@Entity()
export class Sale {
  @PrimaryGeneratedColumn() id!: number;
  @Column('integer') itemId!: number;
  @Column('integer') buyerId!: number;
}

export type NewSale = Omit<Sale, 'id'>;

export const id = 7;
export const amounts = [1];

export class SnippetBase {
  protected readonly debitOne = (_id: number, _amount: number): Promise<boolean> => Promise.resolve(true);
}
