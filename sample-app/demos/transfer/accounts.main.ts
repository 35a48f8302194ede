import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { TypeOrmModule } from '@nestjs/typeorm';
import { LockLostError, StaleTokenError } from 'nestjs-locked';
import { exitWithParent, sendToParent } from '../harness/parent.js';
import { PauseSubscriber } from '../harness/pause.subscriber.js';
import { SHUTDOWN_SIGNALS } from '../harness/shutdown-signals.js';
import { Account } from './service/account.entity.js';
import { AccountsModule } from './service/accounts.module.js';
import type { TransferReply, Transfer } from './transfer.message.js';
import { TransfersService } from './service/transfers.service.js';
import { UnlockedTransfersService } from './unsafe/unlocked-transfers.service.js';

@Module({
  imports: [AccountsModule, TypeOrmModule.forFeature([Account])],
  providers: [PauseSubscriber, UnlockedTransfersService],
})
class InstanceModule {}

exitWithParent();
const app = await NestFactory.createApplicationContext(InstanceModule, { logger: ['fatal'], abortOnError: false });
app.enableShutdownHooks(SHUTDOWN_SIGNALS);
const services = { locked: app.get(TransfersService), unlocked: app.get(UnlockedTransfersService) };
process.on('message', (message: Transfer | string) => {
  if (typeof message === 'object') void handleTransfer(message).then(sendToParent);
});
await sendToParent('ready');

async function handleTransfer({ number, variant, from, to, cents }: Transfer): Promise<TransferReply> {
  try {
    return { number, outcome: (await services[variant].transfer(from, to, cents)) ? 'made' : 'declined' };
  } catch (error) {
    const isLost = error instanceof LockLostError || error instanceof StaleTokenError;
    return { number, outcome: isLost ? 'cutOff' : 'failed', reason: String(error) };
  }
}
