import { Body, ConflictException, Controller, Post } from '@nestjs/common';
import { type Mode, type Outcome, PLACE_ORDER, type PlaceOrder } from '../orders/place-order.message.js';
import { PlaceOrderPipe } from './place-order.pipe.js';
import { WorkerPool } from './worker-pool.service.js';

interface Placed {
  readonly outcome: Outcome;
}

@Controller('orders')
export class GatewayController {
  constructor(private readonly workers: WorkerPool) {}

  @Post()
  place(@Body(PlaceOrderPipe) order: PlaceOrder): Promise<Placed> {
    return this.send('locked', order);
  }

  /** With the lock alone. It shows what the guard is for. */
  @Post('unguarded')
  placeUnguarded(@Body(PlaceOrderPipe) order: PlaceOrder): Promise<Placed> {
    return this.send('unguarded', order);
  }

  /** Without the lock and the guard. It shows what the lock is for. */
  @Post('unlocked')
  placeUnlocked(@Body(PlaceOrderPipe) order: PlaceOrder): Promise<Placed> {
    return this.send('unlocked', order);
  }

  private async send(mode: Mode, order: PlaceOrder): Promise<Placed> {
    const outcome = await this.workers.send<Outcome>(PLACE_ORDER[mode], order);
    if (outcome !== 'sold') throw new ConflictException(outcome);
    return { outcome };
  }
}
