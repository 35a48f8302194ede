import type { StrictMode } from '../../../core/diagnostics/strict-mode.js';
import type { WarningId } from '../../../core/warnings/warning-catalogue.js';
import { logWarning } from '../../service/log-warning.js';

/** A problem that startup reports once, with the names of all affected methods. */
export class MethodProblem {
  /** For each method, the `strict` option that can refuse it. */
  readonly #methods = new Map<string, StrictMode | undefined>();

  constructor(
    private readonly problem: string,
    private readonly fix: string,
    private readonly id?: WarningId,
  ) {}

  add(name: string, strict?: StrictMode): void {
    this.#methods.set(name, strict ?? this.#methods.get(name));
  }

  /** @throws LockUsageError if `strict` refuses the problem. Otherwise logs a warning. */
  report(): void {
    const names = [...this.#methods.keys()];
    if (names.length === 0) return;

    for (const strict of new Set(this.#methods.values())) {
      const governed = names.filter((name) => this.#methods.get(name) === strict);
      if (this.id) strict?.check(this.id, this.#describe(governed));
    }

    logWarning(this.#describe(names), this.id);
  }

  #describe(names: readonly string[]): string {
    return `${this.problem} ${names.join(', ')}. ${this.fix}`;
  }
}
