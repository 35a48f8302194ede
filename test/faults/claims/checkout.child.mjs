// The BullMQ worker in docs/recipes/claims.md. Each order waits for a message from guide.spec.ts.
import { once } from 'node:events';
import { BullModule } from '@nestjs/bullmq';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { LockModule } from 'nestjs-locked';

const [folder, url] = process.argv.slice(2);
const { CheckoutProcessor, Orders } = await import(`${folder}/checkout.processor.js`);

const placed = new Set();
const isPlaced = (owner) => Promise.resolve(placed.has(owner));

async function place(cartId, claim) {
  process.send({ cartId, token: String(claim.token) });
  await once(process, 'message');
  placed.add(claim.owner);
}

class AppModule {}
Module({
  imports: [
    BullModule.forRoot({ connection: { url } }),
    BullModule.registerQueue({ name: 'checkout' }),
    LockModule.forRoot({ backend: url }),
  ],
  providers: [CheckoutProcessor, { provide: Orders, useValue: { isPlaced, place } }],
})(AppModule);
await NestFactory.createApplicationContext(AppModule, { logger: ['error'] });
