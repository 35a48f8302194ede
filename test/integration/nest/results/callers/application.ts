import { Module, type ModuleMetadata, type NestApplicationOptions, type Type } from '@nestjs/common';

/** A logged error fails the spec. The library's warnings are process warnings, which the spec captures. */
export const APPLICATION_OPTIONS = { abortOnError: false, logger: ['error'] } satisfies NestApplicationOptions;

export function createModule(metadata: ModuleMetadata): Type {
  @Module(metadata)
  class AppModule {}
  return AppModule;
}
