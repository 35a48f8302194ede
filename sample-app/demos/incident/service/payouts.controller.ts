import { Controller, HttpCode, Param, Post } from '@nestjs/common';
import { PayoutsService } from './payouts.service.js';

@Controller()
export class PayoutsController {
  constructor(private readonly payouts: PayoutsService) {}

  @Post('accounts/:account/payouts')
  @HttpCode(200)
  async pay(@Param('account') account: string): Promise<void> {
    await this.payouts.pay(account);
  }
}
