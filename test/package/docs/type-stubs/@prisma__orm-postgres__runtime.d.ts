import type { Pool } from 'pg';

interface Item {
  readonly id: number;
  readonly stock: number;
}
interface Items {
  where(filter: Partial<Item>): Items;
  first(): Promise<Item | null>;
  updateFirst(data: Partial<Item>): Promise<Item | null>;
}
export interface PostgresClient {
  readonly orm: { readonly public: { readonly Item: Items } };
  transaction<Result>(work: () => Promise<Result>): Promise<Result>;
}
export default function postgres(options: { contract: object; pg: Pool }): PostgresClient;
