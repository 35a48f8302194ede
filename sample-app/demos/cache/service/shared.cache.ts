import { Injectable } from '@nestjs/common';
import { plainTransaction } from 'nestjs-locked/typeorm';
import { DataSource, MoreThan } from 'typeorm';
import { CachedValue } from './cached-value.entity.js';

/** A cache in the application's database, shared by all instances. `get()` and `set()` match NestJS's `Cache`. */
@Injectable()
export class SharedCache {
  constructor(private readonly dataSource: DataSource) {}

  async get<T>(name: string): Promise<T | undefined> {
    const found = await this.dataSource.manager.findOneBy(CachedValue, { name, expires: MoreThan(Date.now()) });
    return found ? (JSON.parse(found.value) as T) : undefined;
  }

  async set(name: string, value: unknown, ttlMs: number): Promise<void> {
    const row = { name, value: JSON.stringify(value), expires: Date.now() + ttlMs };
    await plainTransaction(this.dataSource, (manager) => manager.upsert(CachedValue, row, ['name']));
  }
}
