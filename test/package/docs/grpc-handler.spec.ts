// Runs the manual's gRPC handler, and its advice for forwarding an int64.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { status } from '@grpc/grpc-js';
import { jest } from '@jest/globals';
import { Logger, type Type } from '@nestjs/common';
import { LockModule, memory } from 'nestjs-locked';
import { freePorts } from '../../support/free-ports.js';
import { startGateway } from '../../support/gateway/gateway.js';
import { createController, startWorker, type Worker } from '../../support/gateway/worker.js';
import { readCodeBlocks } from '../../support/manual.js';
import { callWhileHeldAndFree } from '../../support/nest/application.js';
import { importCode, replacePassage } from './import-example.js';

const [grpcHandler = '', main = ''] = await readCodeBlocks(
  'docs/integrations/message-consumers.md',
  'Lock a gRPC handler',
);
const tcpHandler = replacePassage(grpcHandler, "'Orders', 'Ship'", "'ship'").replaceAll('GrpcMethod', 'MessagePattern');

/** Too large for a number. */
const id = '9007199254740993';
const KEY = `order:${id}`;
const SHIPPED = { text: `order ${id} is shipped` };

async function startExample(transport: 'TCP' | 'gRPC', code: string): Promise<Worker> {
  const { ShipmentsController } = await importCode<{ ShipmentsController: Type }>(code);
  const imports = [LockModule.forRoot({ backend: memory() })];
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

it("starts the page's worker without a warning", async () => {
  const warn = jest.spyOn(Logger.prototype, 'warn');
  const [port = 0] = await freePorts(1);
  const folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-proto-'));
  const proto = join(folder, 'shop.proto');
  const definitions = grpcHandler.match(/(?<=\/\/ )(service|message) .*/g) ?? [];
  try {
    await writeFile(proto, `syntax = "proto3"; package shop; ${definitions.join(' ')}`);
    await importCode(`${grpcHandler}
      import { Logger, Module } from '@nestjs/common';
      import { LockModule } from 'nestjs-locked';
      Logger.overrideLogger(false);
      @Module({ imports: [LockModule.forRoot({ backend: 'memory:' })], controllers: [ShipmentsController] })
      class AppModule {}
      ${replacePassage(main, "'shop.proto'", `${JSON.stringify(proto)}, url: '127.0.0.1:${port}'`)}
      await worker.close();`);
    expect(warn).not.toHaveBeenCalled();
  } finally {
    warn.mockRestore();
    await rm(folder, { recursive: true });
  }
});
