import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { TypeOrmModule } from '@nestjs/typeorm';
import { LockLostError, StaleTokenError } from 'nestjs-locked';
import { endWithParent, tellParent } from './parent.js';
import { PauseSubscriber } from './pause.subscriber.js';
import { Account } from '../../app/accounts/account.entity.js';
import { AccountsModule } from '../../app/accounts/accounts.module.js';
import type { Answer, Transfer } from './transfer.message.js';
import { TransfersService } from '../../app/accounts/transfers.service.js';
import { UnlockedTransfersService } from '../baselines/unlocked-transfers.service.js';

@Module({
  imports: [AccountsModule, TypeOrmModule.forFeature([Account])],
  providers: [PauseSubscriber, UnlockedTransfersService],
})
class InstanceModule {}

endWithParent();
const app = await NestFactory.createApplicationContext(InstanceModule, { logger: ['fatal'], abortOnError: false });
app.enableShutdownHooks();
const ways = { locked: app.get(TransfersService), unlocked: app.get(UnlockedTransfersService) };
process.on('message', (message: Transfer | string) => {
  if (typeof message === 'object') void make(message).then(tellParent);
});
await tellParent('ready');

async function make({ number, way, from, to, cents }: Transfer): Promise<Answer> {
  try {
    return { number, outcome: (await ways[way].transfer(from, to, cents)) ? 'made' : 'declined' };
  } catch (error) {
    const isLost = error instanceof LockLostError || error instanceof StaleTokenError;
    return { number, outcome: isLost ? 'cutOff' : 'failed', reason: String(error) };
  }
}
