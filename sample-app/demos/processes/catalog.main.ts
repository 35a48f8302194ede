import 'reflect-metadata';
import { serve } from '../shop/serve.js';
import { CatalogModule } from './catalog.module.js';

await serve(CatalogModule);
