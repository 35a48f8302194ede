import type { ModulesContainer } from '@nestjs/core';
import type { Observable } from 'rxjs';

/**
 * Calls `listener` with the server of each microservice, including those that are added later. NestJS lists them from
 * 11.1.4 on.
 */
export function onRpcServer(modules: ModulesContainer, listener: (server: object) => void): void {
  const registry = modules as { getRpcTargetRegistry?(): Observable<unknown> };
  registry.getRpcTargetRegistry?.().subscribe((server) => listener(Object(server) as object));
}
