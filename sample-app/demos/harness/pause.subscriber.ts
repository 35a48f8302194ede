import { Injectable } from '@nestjs/common';
import { DataSource, type EntitySubscriberInterface, type QueryRunner } from 'typeorm';
import { onParentCommand, type StaleWrite, sendToParent } from './parent.js';

/**
 * Simulates a long process pause, which no lock can prevent. After a "pause" command, the process stops itself just
 * before the BEGIN of its next transaction, while it holds the lock. When the parent resumes the process, this
 * subscriber reports whether that transaction committed.
 */
@Injectable()
export class PauseSubscriber implements EntitySubscriberInterface {
  private isPauseRequested = false;
  private pausedRunner: QueryRunner | undefined;

  constructor(dataSource: DataSource) {
    dataSource.subscribers.push(this);
    onParentCommand('pause', () => {
      this.isPauseRequested = true;
    });
  }

  async beforeTransactionStart({ queryRunner }: { queryRunner: QueryRunner }): Promise<void> {
    if (!this.isPauseRequested) return;
    this.isPauseRequested = false;
    this.pausedRunner = queryRunner;
    // TypeORM emits no event if the transaction's connection is lost, but it always releases the query runner.
    const release = queryRunner.release.bind(queryRunner);

    queryRunner.release = async () => {
      this.reportOutcome(queryRunner, 'refused');
      await release();
    };

    await sendToParent('paused');
    process.kill(process.pid, 'SIGSTOP');
  }

  afterTransactionCommit({ queryRunner }: { queryRunner: QueryRunner }): void {
    this.reportOutcome(queryRunner, 'written');
  }

  private reportOutcome(queryRunner: QueryRunner, outcome: StaleWrite): void {
    if (queryRunner !== this.pausedRunner) return;
    this.pausedRunner = undefined;
    void sendToParent(outcome);
  }
}
