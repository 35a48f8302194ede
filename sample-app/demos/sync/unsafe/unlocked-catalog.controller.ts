import { Controller, Get, Param, ParseIntPipe, Put } from '@nestjs/common';
import { type Catalog, ProductsService } from '../service/products.service.js';

/** Bypasses the read-write lock, so a read can see a half-finished rebuild. */
@Controller('unlocked')
export class UnlockedCatalogController {
  constructor(private readonly products: ProductsService) {}

  @Get('catalog')
  async read(): Promise<Catalog> {
    return await this.products.read();
  }

  @Put('catalog/:revision')
  async rebuild(@Param('revision', ParseIntPipe) revision: number): Promise<void> {
    await this.products.rebuild(revision);
  }
}
