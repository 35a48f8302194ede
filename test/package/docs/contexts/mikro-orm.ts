export class Item {
  id!: number;
  stock!: number;
}
