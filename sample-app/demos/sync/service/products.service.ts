import { setTimeout } from 'node:timers/promises';
import { Injectable } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { LessThan, Repository } from 'typeorm';
import { Product } from './product.entity.js';

const PRODUCT_COUNT = 100;
/** The number of products per query. */
const PAGE_SIZE = 20;
/** A delay after each page, which simulates a larger catalog and a remote database. */
const PAGE_DELAY_MS = 2;

export interface Catalog {
  readonly products: readonly Product[];
  /** The start and the end of the read, in ms since the Unix epoch. */
  readonly from: number;
  readonly to: number;
}

/** Reads and writes the catalog without locking. A read during a rebuild returns a mix of old and new products. */
@Injectable()
export class ProductsService {
  constructor(@InjectRepository(Product) private readonly products: Repository<Product>) {}

  /** Returns all products, in descending order of ID. */
  async read(): Promise<Catalog> {
    const from = Date.now();
    const products: Product[] = [];

    for (let isLastPage = false; !isLastPage;) {
      const id = LessThan(products.at(-1)?.id ?? PRODUCT_COUNT + 1);
      const page = await this.products.find({ where: { id }, order: { id: 'DESC' }, take: PAGE_SIZE });
      products.push(...page);
      isLastPage = page.length < PAGE_SIZE;
      await setTimeout(PAGE_DELAY_MS);
    }

    return { products, from, to: Date.now() };
  }

  async rebuild(revision: number): Promise<void> {
    for (let first = 1; first <= PRODUCT_COUNT; first += PAGE_SIZE) {
      const page = Array.from({ length: PAGE_SIZE }, (_, i) => ({ id: first + i, revision }));
      await this.products.upsert(page, ['id']);
      await setTimeout(PAGE_DELAY_MS);
    }
  }
}
