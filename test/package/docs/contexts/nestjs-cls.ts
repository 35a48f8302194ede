export abstract class AccountRepository {
  abstract add(id: number, amount: number): Promise<void>;
}
