import type { AddressInfo, Server } from 'node:net';
import type { INestApplication } from '@nestjs/common';
import { type MicroserviceOptions, Transport } from '@nestjs/microservices';
import { WorkerPool } from './gateway/worker-pool.service.js';
import { GRACEFUL_SHUTDOWN } from './shutdown.js';

/** Initialises the application, starts the order microservice in this process, and connects the gateway to it. */
export async function startWorker(app: INestApplication): Promise<void> {
  const host = '127.0.0.1';
  // Port 0 selects a free port, so that several instances can run on one machine.
  const worker = app.connectMicroservice<MicroserviceOptions>({
    transport: Transport.TCP,
    options: { host, port: 0, ...GRACEFUL_SHUTDOWN },
  });
  await app.init();
  await app.startAllMicroservices();
  const { port } = worker.unwrap<Server>().address() as AddressInfo;
  app.get(WorkerPool).add(host, port);
}
