import { Injectable } from '@nestjs/common';
import { Locked } from 'nestjs-locked';
import { type Catalog, ProductsService } from './products.service.js';

/** Protects the catalog with a read-write lock. */
@Injectable()
export class CatalogService {
  constructor(private readonly products: ProductsService) {}

  /** Takes the shared lock, so any number of readers in all processes can run concurrently. */
  @Locked('catalog', { mode: 'shared' })
  async read(): Promise<Catalog> {
    return await this.products.read();
  }

  /** Takes the exclusive lock. The rebuild waits for the current readers, and new readers wait for the rebuild. */
  @Locked('catalog', { transaction: true, maxHold: '30s' })
  async rebuild(revision: number): Promise<void> {
    await this.products.rebuild(revision);
  }
}
