export interface DB {
  accounts: { id: number; balance: number };
}
