// Runs the guide's gRPC handler, and its advice for forwarding an int64.
import { status } from '@grpc/grpc-js';
import type { Type } from '@nestjs/common';
import { LockModule, memory } from 'nestjs-locked';
import { startGateway } from '../../support/gateway/gateway.js';
import { createController, startWorker, type Worker } from '../../support/gateway/worker.js';
import { readCodeBlocks } from '../../support/manual.js';
import { callWhileHeldAndFree } from '../../support/nest/application.js';
import { importCode, replacePassage } from './import-example.js';

const [grpcHandler = ''] = await readCodeBlocks('docs/guides/environments.md', 'Lock a gRPC handler');
const tcpHandler = replacePassage(grpcHandler, "'Orders', 'Ship'", "'ship'").replaceAll('GrpcMethod', 'MessagePattern');

/** Too large for a number. */
const id = '9007199254740993';
const KEY = `order:${id}`;
const SHIPPED = { text: `order ${id} is shipped` };

async function startExample(transport: 'TCP' | 'gRPC', code: string): Promise<Worker> {
  const { ShipmentsController } = await importCode<{ ShipmentsController: Type }>(code);
  const imports = [LockModule.forRoot({ backend: memory(), strict: true })];
  return await startWorker(transport, { imports, controllers: [ShipmentsController] });
}

it('locks the order of an int64, and reports a busy one as ABORTED', async () => {
  await using worker = await startExample('gRPC', grpcHandler);
  expect(await callWhileHeldAndFree(worker.app, KEY, () => worker.ship({ id }))).toEqual([status.ABORTED, SHIPPED]);
});

it('reports a busy order as 409 through a gateway', async () => {
  await using worker = await startExample('gRPC', grpcHandler);
  await using gateway = await startGateway(() => worker.ship({ id }));
  expect(await callWhileHeldAndFree(worker.app, KEY, () => gateway.get('none'))).toMatchObject([
    { status: 409, retryAfter: '1' },
    { status: 200, body: SHIPPED },
  ]);
});

it('locks an int64 that a gateway forwards over TCP only if it is converted to a string', async () => {
  let long: unknown;
  const receiver = createController((order) => {
    long = order.id;
    return Promise.resolve({});
  });
  await using gateway = await startWorker('gRPC', { controllers: [receiver] });
  await gateway.ship({ id });

  await using worker = await startExample('TCP', tcpHandler);
  await expect(worker.ship({ id: long })).rejects.toMatchObject({ code: 'LOCK_KEY' });
  const forward = () => worker.ship({ id: String(long) });
  expect(await callWhileHeldAndFree(worker.app, KEY, forward)).toEqual(['LOCK_BUSY', SHIPPED]);
});
