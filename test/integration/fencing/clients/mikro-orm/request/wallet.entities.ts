import type { Collection, EntitySchema } from '@mikro-orm/core';
import type { Driver } from '../../../../../support/fencing/mikro-orm/versions.fixture.js';

export interface Limits {
  daily: number;
}

export interface Card {
  id: number;
  wallet?: Wallet;
}

export interface Wallet {
  id: number;
  balance: number;
  note?: string;
  version: number;
  limits?: Limits;
  tags?: string[];
  seenAt?: Date;
  card?: Card;
  payments: Collection<Payment>;
}

export interface Payment {
  id: number;
  wallet: Wallet;
}

export const TABLES = {
  wallets: `CREATE TABLE wallets (id int PRIMARY KEY, balance int NOT NULL, note text, version int NOT NULL,
    limits_daily int, tags jsonb, seen_at timestamptz, card_id int)`,
  cards: 'CREATE TABLE cards (id int PRIMARY KEY)',
  payments: 'CREATE TABLE payments (id int PRIMARY KEY, wallet_id int NOT NULL)',
};

export const INSERT_ROWS =
  "INSERT INTO wallets VALUES (1, 100, '', 1), (2, 100, '', 1); INSERT INTO payments VALUES (1, 1)";

export function defineEntities({ EntitySchema }: Driver) {
  const id = { type: 'integer', primary: true, autoincrement: false };
  const Limits = new EntitySchema<Limits>({
    name: 'Limits',
    embeddable: true,
    properties: { daily: { type: 'integer' } },
  });
  const Card = new EntitySchema<Card>({
    name: 'Card',
    tableName: 'cards',
    properties: { id, wallet: { kind: '1:1', entity: () => Wallet, mappedBy: 'card' } },
  });
  const Wallet: EntitySchema<Wallet> = new EntitySchema({
    name: 'Wallet',
    tableName: 'wallets',
    properties: {
      id,
      balance: { type: 'integer' },
      note: { type: 'string', nullable: true },
      version: { type: 'integer', version: true },
      limits: { kind: 'embedded', entity: () => Limits, nullable: true },
      tags: { type: 'json', nullable: true },
      seenAt: { type: 'datetime', nullable: true },
      card: { kind: '1:1', entity: () => Card, owner: true, inversedBy: 'wallet', orphanRemoval: true, nullable: true },
      payments: { kind: '1:m', entity: () => Payment, mappedBy: 'wallet' },
    },
  });
  const Payment = new EntitySchema<Payment>({
    name: 'Payment',
    tableName: 'payments',
    properties: { id, wallet: { kind: 'm:1', entity: () => Wallet, inversedBy: 'payments' } },
  });
  return { Wallet, Payment, Card, Limits };
}
