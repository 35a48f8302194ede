// An application with TypeORM 0.3. It must compile, and so must the type declarations of this package.
import { DataSource, type EntityManager } from 'typeorm';
import { currentLease } from 'nestjs-locked';
import {
  CreateFences1767225600001,
  CreateLocks1767225600000,
  currentTransaction,
  fenceEntity,
  fencedTransaction,
  lockEntity,
  typeorm,
} from 'nestjs-locked/typeorm';

export const dataSource = new DataSource({
  type: 'postgres',
  entities: [lockEntity('postgres'), fenceEntity('postgres')],
  migrations: [CreateLocks1767225600000, CreateFences1767225600001],
});
export const backend = typeorm({ dataSource });
export const result: Promise<EntityManager> = fencedTransaction(dataSource, currentLease(), async (manager) => {
  return currentTransaction() === manager ? manager : dataSource.manager;
});
