/* The packages whose exports snippets may use without an import, as docs/guides/quick-start.md explains. */
export * from 'nestjs-locked';
export * from '@nestjs/common';
