import { warn } from '../../core/warnings/warn.js';
import type { LockLabels } from '../labels.js';

const OVERFLOW_LABEL = '(other)';

/**
 * Limits the number of label sets, because each one adds time series to the metrics system. Equal label sets resolve to
 * the same object, which can serve as a Map key.
 */
export class LabelRegistry {
  readonly #labels = new Map<string, LockLabels>();
  #addedCount = 0;
  #hasWarned = false;

  constructor(
    private readonly maxLabels: number,
    private readonly onNewLabels: (labels: LockLabels) => void,
  ) {}

  get all(): LockLabels[] {
    return [...this.#labels.values()];
  }

  /** Registers a label set regardless of the limit. */
  declare(labels: LockLabels): LockLabels {
    const id = toId(labels);
    const existing = this.#labels.get(id);
    if (existing) return existing;
    this.#labels.set(id, labels);
    this.onNewLabels(labels);
    return labels;
  }

  /** Returns the registered label set, or the overflow set if there is no room for a new one. */
  resolve(labels: LockLabels): LockLabels {
    const existing = this.#labels.get(toId(labels));
    if (existing) return existing;

    if (this.#addedCount >= this.maxLabels) {
      this.#warnOnce();
      return this.declare({ ...labels, lock: OVERFLOW_LABEL });
    }

    this.#addedCount++;
    return this.declare(labels);
  }

  #warnOnce(): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    warn(
      'metrics-label-limit',
      `The lock metrics have reached their limit of ${String(this.maxLabels)} labels, so further labels are reported as "${OVERFLOW_LABEL}". Use a fixed text such as 'order:<id>' for the \`label\` option, or raise \`maxLabels\`.`,
    );
  }
}

function toId({ backend, lock, role }: LockLabels): string {
  return `${role}\n${backend}\n${lock}`;
}
