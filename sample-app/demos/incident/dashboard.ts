import { randomBytes } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import { AdminModule } from './service/admin.module.js';
import { type Scene, startHungRequest } from './incident.js';
import type { Instance } from './instance.js';
import { printEvent, printStep } from './narration.js';

const CLIENTS_PER_INSTANCE = 3;
const REQUEST_INTERVAL_MS = 1_000;

/** Repeats the incident, and leaves it to the user to resolve in the dashboard. Runs until the process is stopped. */
export async function serveDashboard(scene: Scene): Promise<never> {
  const password = randomBytes(9).toString('base64url');
  process.env['ADMIN_PASSWORD'] = password;
  const app = await NestFactory.create(AdminModule, { logger: ['error', 'fatal'], abortOnError: false });
  await app.listen(0, '127.0.0.1');

  printStep('Your turn: the call hangs again. Revoke its lock in the dashboard. Press Ctrl+C to stop.');
  await startHungRequest(scene);
  printEvent('dashboard', `${await app.getUrl()}/locks`);
  printEvent('user', 'admin');
  printEvent('password', password);
  printStep('Clients keep sending requests. A line appears when the response of an instance changes.');
  return await Promise.race(scene.others.flatMap(startClients));
}

function startClients(instance: Instance): Promise<never>[] {
  let lastStatus: number | undefined;
  const hasChanged = (status: number): boolean => {
    const isNew = status !== lastStatus;
    lastStatus = status;
    return isNew;
  };

  return Array.from({ length: CLIENTS_PER_INSTANCE }, async (_, client) => {
    // The clients start at different times, so that one of them is always waiting.
    await setTimeout(client * REQUEST_INTERVAL_MS);

    for (;;) {
      await instance.pay(hasChanged);
      await setTimeout(REQUEST_INTERVAL_MS);
    }
  });
}
