import { PrismaService } from './fencing.js';

export * from './fencing.js';

/** Imitations of the adapter and of the generated client. */
export class PrismaPg {
  constructor(readonly options: object) {}
}

export class PrismaClient extends PrismaService {
  constructor(readonly options: { adapter: PrismaPg }) {
    super();
  }

  $disconnect(): Promise<void> {
    return Promise.resolve();
  }
}
