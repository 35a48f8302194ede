import { Injectable } from '@nestjs/common';
import { Locked } from 'nestjs-locked';
import { type Catalog, ProductsService } from './products.service.js';

@Injectable()
export class CatalogService {
  constructor(private readonly products: ProductsService) {}

  /** Any number of readers at once, in all processes. */
  @Locked('catalog', { mode: 'shared' })
  async read(): Promise<Catalog> {
    return await this.products.read();
  }

  /** Alone: it begins when the readers have finished, and those who come later wait for its end. */
  @Locked('catalog')
  async rebuild(revision: number): Promise<void> {
    await this.products.rebuild(revision);
  }
}
