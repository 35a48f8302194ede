/* Names that the pages use without an import: docs/guides/getting-started.md says so. */
export * from 'nestjs-locked';
export * from '@nestjs/common';
