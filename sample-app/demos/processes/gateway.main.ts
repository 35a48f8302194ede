import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { GatewayModule } from '../../app/gateway/gateway.module.js';
import { UnsafeGatewayController } from '../baselines/unsafe-gateway.controller.js';
import { serve } from './serve.js';

@Module({ imports: [GatewayModule], controllers: [UnsafeGatewayController] })
class DemoModule {}

// The demo kills workers on purpose and the gateway retries on the next one, so connection errors are not logged.
await serve(DemoModule, ['fatal']);
