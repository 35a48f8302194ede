export { EventEmitter2 } from '@nestjs/event-emitter';
export { InjectRepository } from '@nestjs/typeorm';
export { Repository } from 'typeorm';

export class Order {
  id!: number;
  itemIds!: number[];
  isConfirmed!: boolean;
}

export abstract class ShopService {
  abstract sell(id: number): Promise<void>;
}
