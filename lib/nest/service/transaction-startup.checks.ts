/*
 * Checks the data sources that methods with `transaction` use, once the application has started. The methods are added
 * while the providers are scanned. Problems are logged as warnings.
 *
 * A finding is an unsafe setting that was recorded for a source or its client. With `strict`, it can stop the startup.
 */

import { OPERATION_TIMEOUT_MS } from '../../core/contract/deadline.js';
import { getFindings, type StrictMode } from '../../core/diagnostics/strict-mode.js';
import { withTimeout } from '../../core/time/watchdog.js';
import { ROW_SECURITY_MESSAGE } from '../../fencing/check/fence.diagnosis.js';
import { findHostProblem } from '../../fencing/clients/nestjs-cls/cls.host.js';
import type { TransactionSource } from '../../fencing/clients/providers.js';
import type { DataSourceRegistry } from './data-source.registry.js';
import { logWarning } from './log-warning.js';
import type { OpenTransactionDetector } from './open-transaction.detector.js';

export class TransactionStartupChecks {
  readonly #methodsByDataSource = new Map<string, Set<string>>();
  readonly #strictUses: { source: TransactionSource; strict: StrictMode }[] = [];

  constructor(
    private readonly sources: DataSourceRegistry,
    private readonly detector: OpenTransactionDetector,
  ) {}

  addMethod(dataSource: string, method: string): void {
    const methods = this.#methodsByDataSource.get(dataSource) ?? new Set<string>();
    methods.add(method);
    this.#methodsByDataSource.set(dataSource, methods);
  }

  /** Records that a method whose Locker is strict uses the source. */
  addStrictUse(source: TransactionSource, strict: StrictMode): void {
    this.#strictUses.push({ source, strict });
  }

  async run(): Promise<void> {
    this.#checkTransactionHosts();
    const tableChecks = [...this.#methodsByDataSource].map(([dataSource, methods]) =>
      this.#checkFenceTable(dataSource, [...methods].join(', ')),
    );
    // The application's queries may have no timeout, and an unresponsive database must not block the startup.
    await withTimeout(Promise.all(tableChecks), OPERATION_TIMEOUT_MS);

    for (const { source, strict } of this.#strictUses) {
      strict.checkFindings(source);
      strict.checkFindings(source.getTarget().client as object);
    }
  }

  /** Warns if the application has a TransactionHost of nestjs-cls whose queries would miss the fenced transactions. */
  #checkTransactionHosts(): void {
    const usedBy = [...this.#methodsByDataSource.values()].flatMap((methods) => [...methods]).join(', ');
    const isHostRegistered = this.sources.usesTransactionHost();
    if (usedBy === '' || isHostRegistered) return;
    const problem = findHostProblem(this.detector.transactionHosts, (client) => this.sources.isJoinedClient(client));
    if (problem) logWarning(`In ${usedBy}, ${problem}`, 'module-unfenced-host');
  }

  async #checkFenceTable(dataSource: string, usedBy: string): Promise<void> {
    const source = await this.sources.load(dataSource, usedBy);
    const problem = await source.findProblem();
    if (problem === ROW_SECURITY_MESSAGE) getFindings(source).set('sql-row-level-security', problem);
    if (problem === undefined) return;
    logWarning(`Calls of ${usedBy} will fail on the data source '${dataSource}'. ${problem}`);
  }
}
