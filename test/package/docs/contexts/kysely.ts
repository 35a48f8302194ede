export { DatabaseModule } from './fencing.js';

export interface DB {
  accounts: { id: number; balance: number };
}
