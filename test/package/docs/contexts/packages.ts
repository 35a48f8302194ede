/* The packages whose exports snippets may use without an import, as docs/guides/getting-started.md explains. */
export * from 'nestjs-locked';
export * from '@nestjs/common';
