export { EventEmitter2 } from '@nestjs/event-emitter';
export * from './nestjs-cls.js';

export abstract class OrderRepository {
  abstract listSkus(id: number): Promise<string[]>;
  abstract takeFromStock(id: number, sku: string): Promise<void>;
}
