import { Model } from 'sequelize';

export class Item extends Model<{ id: number; stock: number }> {
  declare id: number;
  declare stock: number;
}
