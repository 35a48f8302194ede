import { Model } from 'sequelize';

export class Account extends Model<{ id: number; balance: number }> {
  declare balance: number;
}
