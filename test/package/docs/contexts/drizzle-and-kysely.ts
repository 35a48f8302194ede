export interface DB {
  item: { id: number; stock: number };
}
