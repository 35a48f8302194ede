/** Declares the part of `@nestjs/locks` that this package uses, so that it compiles without that package installed. */
declare module '@nestjs/locks' {
  export class LocksStorage {
    registerSource(source: object): unknown;
  }
}
