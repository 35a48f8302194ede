import type { LockBackend } from 'nestjs-locked/core';

/** Creates the backend for a URL, and its table if it needs one. Loads only the code of that backend. */
export async function backendFromUrl(url: string): Promise<LockBackend> {
  const [protocol] = url.split(':', 1);
  switch (protocol) {
    case 'redis':
    case 'redis+sentinel':
      return (await import('nestjs-locked/redis')).redis({ url });
    case 'zookeeper':
      return (await import('nestjs-locked/zookeeper')).zookeeper({ url });
    case 'mongodb':
      return (await import('nestjs-locked/mongodb')).mongodb({ url });
    case 'cassandra':
      return (await import('nestjs-locked/cassandra')).cassandra({ url, createTable: true });
    case 'sqlite':
      return (await import('nestjs-locked/sqlite')).sqlite({ file: url.slice('sqlite:'.length) });
    case 'postgres':
      return (await import('nestjs-locked/postgres')).postgres({ url, createTable: true });
    default:
      return (await import('nestjs-locked/mysql')).mysql({ url, createTable: true });
  }
}
