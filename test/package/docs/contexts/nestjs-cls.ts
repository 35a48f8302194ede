export abstract class ItemRepository {
  abstract find(id: number): Promise<{ id: number; stock: number } | null>;
  abstract setStock(id: number, stock: number): Promise<void>;
}
