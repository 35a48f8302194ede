import { Column, Entity, PrimaryGeneratedColumn } from 'typeorm';

export { EventEmitter2 } from '@nestjs/event-emitter';
export { InjectRepository } from '@nestjs/typeorm';
export { Repository } from 'typeorm';

@Entity('orders')
export class Order {
  @PrimaryGeneratedColumn() id!: number;
  @Column('integer', { array: true }) itemIds!: number[];
  @Column('boolean', { default: false }) isConfirmed!: boolean;
}

export abstract class ShopService {
  abstract sell(id: number): Promise<void>;
}
