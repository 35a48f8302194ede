import { Module } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { LockModule } from 'nestjs-locked';

export * from './busy-lost-unavailable.js';
export { ConfigService } from '@nestjs/config';
export { HttpAdapterHost } from '@nestjs/core';

@Module({})
export class AppModule {}

export const app = (await Test.createTestingModule({}).compile()).createNestApplication();

/** The imports of the test module in which a snippet's methods run. */
export const imports = [LockModule.forRoot({ backend: 'memory:', presets: { report: { maxHold: '30s' } } })];
