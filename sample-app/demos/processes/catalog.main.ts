import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { CatalogModule } from '../../app/catalog/catalog.module.js';
import { UnlockedCatalogController } from '../baselines/unlocked-catalog.controller.js';
import { serve } from './serve.js';

@Module({ imports: [CatalogModule], controllers: [UnlockedCatalogController] })
class DemoModule {}

await serve(DemoModule);
