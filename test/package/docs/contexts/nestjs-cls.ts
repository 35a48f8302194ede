export abstract class ItemRepository {
  abstract find(id: number): Promise<{ stock: number } | null>;
  abstract setStock(id: number, stock: number): Promise<void>;
}
