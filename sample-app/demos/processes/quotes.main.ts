import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { QuotesModule } from '../../app/quotes/quotes.module.js';
import { UnlockedQuotesController } from '../baselines/unlocked-quotes.controller.js';
import { serve } from './serve.js';

@Module({ imports: [QuotesModule], controllers: [UnlockedQuotesController] })
class DemoModule {}

await serve(DemoModule);
