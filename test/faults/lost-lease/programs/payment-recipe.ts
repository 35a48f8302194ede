// The code of docs/recipes/payments.md, compiled from the page.
import { rm } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import { ConflictException, type INestApplication, type Type } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import type pg from 'pg';
import { DataSource } from 'typeorm';
import { compileRecipe } from '../../payments/compile-recipe.js';
import { slowWork } from '../run.js';
import { type Program, recordHistory, type Result } from './program.js';

interface Recipe {
  readonly PaymentProvider: Type;
  readonly PaymentsService: Type<{ pay(orderId: number, requestKey: string, request: object): Promise<unknown> }>;
}

const folder = await compileRecipe();
const { Payment } = (await import(`${folder}/payment.entity.js`)) as { Payment: Type };
const { PaymentProvider, PaymentsService } = (await import(`${folder}/payments.service.js`)) as Recipe;
await rm(folder, { recursive: true });

/** The order of each charge, by idempotency key. */
const charges = new Map<string, number>();

/** An imitation of a provider. It has already replied when the lease is lost, so the signal does not stop it. */
const provider = {
  async charge({ cents }: { cents: number }, idempotencyKey: string) {
    charges.set(idempotencyKey, cents);
    await slowWork();
    return { status: 'paid', chargeId: idempotencyKey };
  },
};

/** The amount is the order's ID, because the provider sees nothing else of the order. */
function pay(app: INestApplication, id: number, requestKey: string): Promise<unknown> {
  return app.get(PaymentsService).pay(id, requestKey, { cents: id, currency: 'EUR', method: 'card' });
}

async function findDamage(database: pg.Pool, { id, holder, rival }: Result): Promise<string | undefined> {
  const chargeCount = [...charges.values()].filter((orderId) => orderId === id).length;
  if (chargeCount > 1) return `the order was charged ${chargeCount} times`;
  const sql = `SELECT version -> 'reply' AS reply FROM history WHERE (version -> 'orderId')::integer = $1`;
  const { rows } = await database.query<{ reply: unknown }>(sql, [id]);
  if (rows.length > 1) return 'both holders have stored a reply';
  const replies = [holder, rival].flatMap((call) => (call.status === 'fulfilled' && call.value ? [call.value] : []));
  return replies.every((reply) => isDeepStrictEqual(reply, rows[0]?.reply)) ? undefined : 'a reply is not stored';
}

const recipe = {
  module: {
    imports: [TypeOrmModule.forFeature([Payment])],
    providers: [PaymentsService, { provide: PaymentProvider, useValue: provider }],
  },
  start: (app) => app.get(DataSource).synchronize(),
  reset(database) {
    charges.clear();
    return database.query(`DELETE FROM payments; ${recordHistory('payments')}`);
  },
  findDamage,
} satisfies Partial<Program>;

export const PAYMENT_RECIPE: Program[] = [
  { ...recipe, title: 'the payment recipe, with a retry as the rival', call: (app, id) => pay(app, id, 'key') },
  {
    ...recipe,
    title: 'the payment recipe, with a second tab as the rival',
    call: (app, id, role) =>
      pay(app, id, role).catch((error: unknown) => {
        if (!(error instanceof ConflictException)) throw error;
      }),
  },
];
