import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { RatesModule } from '../../app/rates/rates.module.js';
import { UnlockedRatesController } from '../baselines/unlocked-rates.controller.js';
import { UnlockedRatesService } from '../baselines/unlocked-rates.service.js';
import { serve } from './serve.js';

@Module({ imports: [RatesModule], controllers: [UnlockedRatesController], providers: [UnlockedRatesService] })
class DemoModule {}

await serve(DemoModule);
