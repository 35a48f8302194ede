import type { LockError } from '../../../../lib/core/index.js';
import { advance } from './fixtures.js';

let keyCount = 0;

interface Outcome {
  /** `served`, or a description of the error. */
  readonly result: string;
  readonly tookMs: number;
}

/** Starts calls in virtual time, and records how they end. */
export class Calls {
  readonly outcomes: Outcome[] = [];

  add(call: () => Promise<unknown>): this {
    const startedAt = performance.now();
    const record = (result: string): number => this.outcomes.push({ result, tookMs: performance.now() - startedAt });
    call().then(
      () => record('served'),
      (error: unknown) => record(describeError(error)),
    );
    return this;
  }

  addMany(count: number, call: (key: string) => Promise<unknown>): this {
    for (let i = 0; i < count; i++) this.add(() => call(`key ${String(++keyCount)}`));
    return this;
  }

  async addEvenly(perSecond: number, seconds: number, call: (key: string) => Promise<unknown>): Promise<this> {
    for (let step = 0; step < seconds * 50; step++) {
      this.addMany(perSecond / 50, call);
      await advance(20);
    }
    return this;
  }

  get counts(): Record<string, number> {
    const counts: Record<string, number> = {};
    for (const { result } of this.outcomes) counts[result] = (counts[result] ?? 0) + 1;
    return counts;
  }

  getDurations(result: string): { readonly min: number; readonly max: number } {
    const durations = this.outcomes.filter((outcome) => outcome.result === result).map(({ tookMs }) => tookMs);
    return { min: Math.min(...durations), max: Math.max(...durations) };
  }
}

function describeError(error: unknown): string {
  const { code, transient, outcome } = error as LockError & { transient?: boolean; outcome?: string };
  return [code, transient && 'transient', outcome].filter(Boolean).join(', ');
}
