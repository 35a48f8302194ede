// Checked by `tsc --noEmit`: each line marked with @ts-expect-error must not compile, all others must.
import type { Long } from '@grpc/proto-loader';
import type { ObjectId, UUID } from 'mongodb';
import { composeLocked, Locked, type LockedOptions } from 'nestjs-locked';

declare const work: (...used: unknown[]) => never;
declare const shared: LockedOptions<'throw', [], never, []>;
const BATCH = { transaction: true, batch: 100 } as const;

export abstract class Valid {
  @Locked('item:<id>', { transaction: true, batch: 100 })
  plain(id: number, buyers: readonly string[]): Promise<boolean[]> {
    return work(id, buyers);
  }

  @Locked('item:<id>', BATCH)
  ids(id: ObjectId, tenant: UUID | undefined, orders: { buyer: string }[]): Promise<readonly string[]> {
    return work(id, tenant, orders);
  }

  @Locked('item:<id>', BATCH)
  long(id: Long, buyers: readonly string[]): Promise<boolean[]> {
    return work(id, buyers);
  }

  @Locked('items', { ...BATCH, onBusy: (_busy, buyers: readonly string[]) => buyers.map(() => false) })
  fallback(buyers: readonly string[]): Promise<boolean[]> {
    return work(buyers);
  }

  @Locked('items', { ...BATCH, onBusy: 'skip' })
  skipping(buyers: readonly string[]): Promise<boolean[] | undefined> {
    return work(buyers);
  }

  @Locked('items', { ...shared, wait: '1s' })
  spread(buyer: string): Promise<boolean> {
    return work(buyer);
  }

  @Locked('items', shared)
  withoutBatch(buyer: string): Promise<boolean> {
    return work(buyer);
  }
}

export abstract class Invalid {
  // @ts-expect-error -- the last parameter is no list
  @Locked('item:<id>', { transaction: true, batch: 100 })
  noList(id: number, buyer: string): Promise<boolean[]> {
    return work(id, buyer);
  }

  // @ts-expect-error -- the items are separate arguments
  @Locked('items', BATCH)
  rest(...buyers: string[]): Promise<boolean[]> {
    return work(buyers);
  }

  // @ts-expect-error -- the list is optional
  @Locked('items', BATCH)
  optional(buyers?: string[]): Promise<boolean[]> {
    return work(buyers);
  }

  // @ts-expect-error -- the result is no list
  @Locked('item:<id>', BATCH)
  noResults(id: number, buyers: readonly string[]): Promise<void> {
    return work(id, buyers);
  }

  // @ts-expect-error -- an object cannot be compared
  @Locked('item:<item.id>', BATCH)
  object(item: { id: number }, buyers: readonly string[]): Promise<boolean[]> {
    return work(item, buyers);
  }

  // @ts-expect-error -- the check also applies to a composed decorator
  @composeLocked(Locked('items', BATCH))
  composed(buyer: string): Promise<boolean[]> {
    return work(buyer);
  }
}
