export class Account {
  id!: number;
  balance!: number;
}
