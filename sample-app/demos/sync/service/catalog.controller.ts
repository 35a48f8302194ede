import { Controller, Get, Param, ParseIntPipe, Put } from '@nestjs/common';
import { CatalogService } from './catalog.service.js';
import type { Catalog } from './products.service.js';

@Controller()
export class CatalogController {
  constructor(private readonly catalog: CatalogService) {}

  @Get('catalog')
  async read(): Promise<Catalog> {
    return await this.catalog.read();
  }

  @Put('catalog/:revision')
  async rebuild(@Param('revision', ParseIntPipe) revision: number): Promise<void> {
    await this.catalog.rebuild(revision);
  }
}
