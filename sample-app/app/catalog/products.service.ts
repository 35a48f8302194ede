import { setTimeout } from 'node:timers/promises';
import { Injectable } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { LessThan, Repository } from 'typeorm';
import { Product } from './product.entity.js';

const PRODUCTS = 100;
/** How many are read, or written, at a time. */
const PAGE = 20;
/** Stands for a larger catalog, and for a database that is further away. */
const PAGE_MS = 2;

export interface Catalog {
  readonly products: readonly Product[];
  /** When the first page was read, and when the last one, in ms since 1970. */
  readonly from: number;
  readonly to: number;
}

/** The catalog without its lock: who reads while it is being rebuilt gets old products and new ones. */
@Injectable()
export class ProductsService {
  constructor(@InjectRepository(Product) private readonly products: Repository<Product>) {}

  /** The newest products first. */
  async read(): Promise<Catalog> {
    const from = Date.now();
    const products: Product[] = [];
    for (let isLast = false; !isLast;) {
      const id = LessThan(products.at(-1)?.id ?? PRODUCTS + 1);
      const page = await this.products.find({ where: { id }, order: { id: 'DESC' }, take: PAGE });
      products.push(...page);
      isLast = page.length < PAGE;
      await setTimeout(PAGE_MS);
    }
    return { products, from, to: Date.now() };
  }

  async rebuild(revision: number): Promise<void> {
    for (let first = 1; first <= PRODUCTS; first += PAGE) {
      const page = Array.from({ length: PAGE }, (_, i) => ({ id: first + i, revision }));
      await this.products.upsert(page, ['id']);
      await setTimeout(PAGE_MS);
    }
  }
}
