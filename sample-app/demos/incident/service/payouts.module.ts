import { Module } from '@nestjs/common';
import { LocksModule } from '../../harness/locks.module.js';
import { PayoutsController } from './payouts.controller.js';
import { PayoutsService } from './payouts.service.js';

@Module({ imports: [LocksModule], controllers: [PayoutsController], providers: [PayoutsService] })
export class PayoutsModule {}
