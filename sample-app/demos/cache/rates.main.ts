import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { RatesModule } from './service/rates.module.js';
import { UnlockedRatesController } from './unsafe/unlocked-rates.controller.js';
import { UnlockedRatesService } from './unsafe/unlocked-rates.service.js';
import { serve } from '../harness/serve.js';

@Module({ imports: [RatesModule], controllers: [UnlockedRatesController], providers: [UnlockedRatesService] })
class DemoModule {}

await serve(DemoModule);
