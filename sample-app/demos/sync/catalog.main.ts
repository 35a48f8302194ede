import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { CatalogModule } from './service/catalog.module.js';
import { UnlockedCatalogController } from './unsafe/unlocked-catalog.controller.js';
import { serve } from '../harness/serve.js';

@Module({ imports: [CatalogModule], controllers: [UnlockedCatalogController] })
class DemoModule {}

await serve(DemoModule);
