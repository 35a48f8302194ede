import type { LockBackend } from 'nestjs-locked/core';

const openMysql = async (url: string) => (await import('nestjs-locked/mysql')).mysql({ url, createTable: true });
const openMongodb = async (url: string) => (await import('nestjs-locked/mongodb')).mongodb({ url });

/** Each process loads only the driver that it needs. */
const FACTORIES = {
  redis: async (url: string) => (await import('nestjs-locked/redis')).redis({ url }),
  postgres: async (url: string) => (await import('nestjs-locked/postgres')).postgres({ url }),
  mariadb: openMysql,
  mysql: openMysql,
  mongodb: openMongodb,
  'mongodb-replica': openMongodb,
  'mongodb-sharded': openMongodb,
  cassandra: async (url: string) => (await import('nestjs-locked/cassandra')).cassandra({ url, createTable: true }),
  zookeeper: async (url: string) => (await import('nestjs-locked/zookeeper')).zookeeper({ url, root: '/bench' }),
};

export type BackendName = keyof typeof FACTORIES;

export interface Target {
  readonly backend: BackendName;
  readonly url: string;
  /** Starts each key, because the rounds share a server. */
  readonly prefix: string;
}

export function openBackend({ backend, url }: Target): Promise<LockBackend> {
  return FACTORIES[backend](url);
}
