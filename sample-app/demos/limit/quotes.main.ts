import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { QuotesModule } from './service/quotes.module.js';
import { UnlockedQuotesController } from './unsafe/unlocked-quotes.controller.js';
import { serve } from '../harness/serve.js';

@Module({ imports: [QuotesModule], controllers: [UnlockedQuotesController] })
class DemoModule {}

await serve(DemoModule);
