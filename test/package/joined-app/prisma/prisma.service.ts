import { Injectable, type OnModuleInit } from '@nestjs/common';
import { PrismaPg } from '@prisma/adapter-pg';
import { POOL_OPTIONS } from '../run.js';
import { PrismaClient } from './generated/client.js';

@Injectable()
export class PrismaService extends PrismaClient implements OnModuleInit {
  isConnected = false;

  constructor() {
    super({ adapter: new PrismaPg(POOL_OPTIONS) });
  }

  async onModuleInit() {
    await this.$connect();
    this.isConnected = true;
  }
}
