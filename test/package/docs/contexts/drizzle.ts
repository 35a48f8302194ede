import { integer, pgTable } from 'drizzle-orm/pg-core';

export const items = pgTable('item', { id: integer().primaryKey(), stock: integer().notNull() });
