import { Model } from 'sequelize';

export class Item extends Model<{ id: number; stock: number }> {
  declare stock: number;
}
