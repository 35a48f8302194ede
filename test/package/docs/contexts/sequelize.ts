import { Model } from 'sequelize';

export { DatabaseModule } from './fencing.js';

export const SEQUELIZE = Symbol('sequelize');

export class Account extends Model<{ id: number; balance: number }> {
  declare balance: number;
}
