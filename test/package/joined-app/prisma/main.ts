// Prisma 6 runs a copy of this file.
import { Injectable } from '@nestjs/common';
import { Locked } from 'nestjs-locked';
import { prismaTransactions } from 'nestjs-locked/fencing';
import { run } from '../run.js';
import { PrismaService } from './prisma.service.js';

@Injectable()
class BankService {
  constructor(private readonly prisma: PrismaService) {}

  @Locked('account:<id>', { transaction: true, wait: '1m' })
  async deposit(id: number, amount: number, afterRead?: () => void) {
    if (!this.prisma.isConnected) throw new Error('onModuleInit() has not run');
    const account = await this.prisma.account.findUniqueOrThrow({ where: { id } });
    // @ts-expect-error The client keeps its types.
    void account.missing;
    afterRead?.();
    const balance = account.balance + amount;
    await this.prisma.account.update({ where: { id }, data: { balance } });
    if (balance < 0) throw new Error('overdrawn');
  }
}

await run(BankService, [PrismaService], PrismaService, prismaTransactions);
