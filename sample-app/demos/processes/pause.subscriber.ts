import { Injectable } from '@nestjs/common';
import { DataSource, type EntitySubscriberInterface, type QueryRunner } from 'typeorm';
import { onParentSays, type StaleWrite, tellParent } from './parent.js';

/**
 * Stands for what no lock can prevent: when told to, the process stops between the grant of its lock and the BEGIN of its
 * transaction, until somebody wakes it. What comes of that transaction is told afterwards.
 */
@Injectable()
export class PauseSubscriber implements EntitySubscriberInterface {
  private isToStop = false;
  private stopped: QueryRunner | undefined;

  constructor(dataSource: DataSource) {
    dataSource.subscribers.push(this);
    onParentSays('pause', () => {
      this.isToStop = true;
    });
  }

  async beforeTransactionStart({ queryRunner }: { queryRunner: QueryRunner }): Promise<void> {
    if (!this.isToStop) return;
    this.isToStop = false;
    this.stopped = queryRunner;
    // No event tells of a transaction whose connection is gone; but every runner is released in the end.
    const release = queryRunner.release.bind(queryRunner);
    queryRunner.release = async () => {
      this.tell(queryRunner, 'refused');
      await release();
    };
    await tellParent('paused');
    process.kill(process.pid, 'SIGSTOP');
  }

  afterTransactionCommit({ queryRunner }: { queryRunner: QueryRunner }): void {
    this.tell(queryRunner, 'written');
  }

  private tell(queryRunner: QueryRunner, outcome: StaleWrite): void {
    if (queryRunner !== this.stopped) return;
    this.stopped = undefined;
    void tellParent(outcome);
  }
}
