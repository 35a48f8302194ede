import type { LockBackend } from 'nestjs-locked/core';

const openMysql = async (url: string) => (await import('nestjs-locked/mysql')).mysql({ url, createTable: true });

/** Each process loads only the driver that it needs. */
const FACTORIES = {
  redis: async (url: string) => (await import('nestjs-locked/redis')).redis({ url }),
  postgres: async (url: string) => (await import('nestjs-locked/postgres')).postgres({ url }),
  mariadb: openMysql,
  mysql: openMysql,
  mongodb: async (url: string) => (await import('nestjs-locked/mongodb')).mongodb({ url }),
  cassandra: async (url: string) => (await import('nestjs-locked/cassandra')).cassandra({ url, createTable: true }),
  zookeeper: async (url: string) => (await import('nestjs-locked/zookeeper')).zookeeper({ url, root: '/bench' }),
};

export type BackendName = keyof typeof FACTORIES;

export interface Target {
  readonly backend: BackendName;
  readonly url: string;
}

export function openBackend({ backend, url }: Target): Promise<LockBackend> {
  return FACTORIES[backend](url);
}
