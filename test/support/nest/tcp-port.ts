import type { AddressInfo, Server } from 'node:net';
import type { INestMicroservice } from '@nestjs/common';
import { IS_NESTJS_10 } from '../nestjs-version.js';

/** Returns the port on which a TCP microservice listens. */
export function getTcpPort(service: INestMicroservice): number {
  // NestJS 10 has no `unwrap()`.
  const server = IS_NESTJS_10
    ? (service as unknown as { server: { server: Server } }).server.server
    : service.unwrap<Server>();
  return (server.address() as AddressInfo).port;
}
