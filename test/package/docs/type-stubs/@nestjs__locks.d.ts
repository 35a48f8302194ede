import type { DynamicModule } from '@nestjs/common';

export declare const LocksModule: { forRoot(): DynamicModule };
export declare class LocksStorage {
  registerSource(source: object): void;
}
