import { Column, Entity, PrimaryGeneratedColumn } from 'typeorm';

export { EventEmitter2 } from '@nestjs/event-emitter';
export { InjectRepository } from '@nestjs/typeorm';
export { DataSource, Repository } from 'typeorm';

@Entity('orders')
export class Order {
  @PrimaryGeneratedColumn() id!: number;
  @Column('integer', { array: true }) itemIds!: number[];
  @Column('boolean', { default: false }) isConfirmed!: boolean;
}

@Entity('items')
export class Item {
  @PrimaryGeneratedColumn() id!: number;
  @Column('integer') stock!: number;
}

@Entity('reservations')
export class Reservation {
  @PrimaryGeneratedColumn() id!: number;
  @Column('integer') itemId!: number;
}

export abstract class ShopService {
  abstract sell(id: number): Promise<void>;
}
