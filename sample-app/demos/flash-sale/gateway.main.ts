import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { ConfigModule, ConfigService } from '@nestjs/config';
import { GatewayModule } from '../../src/gateway/gateway.module.js';
import { WorkerPool } from '../../src/gateway/worker-pool.service.js';
import { readEnvironment } from '../harness/environment.js';
import { UnsafeGatewayController } from './unsafe/unsafe-gateway.controller.js';
import { serve } from '../harness/serve.js';

@Module({
  imports: [ConfigModule.forRoot({ validate: readEnvironment }), GatewayModule],
  controllers: [UnsafeGatewayController],
})
class DemoModule {
  constructor(workers: WorkerPool, config: ConfigService) {
    for (const port of config.getOrThrow<number[]>('WORKER_PORTS')) workers.add('127.0.0.1', port);
  }
}

// The demo kills workers on purpose and the gateway retries on the next one, so connection errors are not logged.
await serve(DemoModule, ['fatal']);
