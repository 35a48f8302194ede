import { Controller, Get, Param, ParseIntPipe, Put } from '@nestjs/common';
import { CatalogService } from './catalog.service.js';
import { type Catalog, ProductsService } from './products.service.js';

@Controller()
export class CatalogController {
  constructor(
    private readonly catalog: CatalogService,
    private readonly products: ProductsService,
  ) {}

  @Get('catalog')
  async read(): Promise<Catalog> {
    return await this.catalog.read();
  }

  @Put('catalog/:revision')
  async rebuild(@Param('revision', ParseIntPipe) revision: number): Promise<void> {
    await this.catalog.rebuild(revision);
  }

  @Get('unlocked/catalog')
  async readUnlocked(): Promise<Catalog> {
    return await this.products.read();
  }

  @Put('unlocked/catalog/:revision')
  async rebuildUnlocked(@Param('revision', ParseIntPipe) revision: number): Promise<void> {
    await this.products.rebuild(revision);
  }
}
