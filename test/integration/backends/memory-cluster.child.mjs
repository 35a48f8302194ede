// Starts an application in two cluster workers, and prints the outcome of each as JSON.
import 'reflect-metadata';
import { spawn } from 'node:child_process';
import cluster from 'node:cluster';
import { once } from 'node:events';

const [role] = process.argv.slice(2);

async function startApplications() {
  const { Module } = await import('@nestjs/common');
  const { NestFactory } = await import('@nestjs/core');
  const { LockModule, LockService } = await import('nestjs-locked');
  const { provideFakeLocks } = await import('nestjs-locked/testing');

  async function start(options) {
    class AppModule {}
    Module({ imports: [LockModule.forRoot(options)] })(AppModule);

    try {
      const app = await NestFactory.createApplicationContext(AppModule, { logger: false, abortOnError: false });
      const result = await app.get(LockService).using('order', () => 'ran');
      await app.close();
      return result;
    } catch (error) {
      return error.message;
    }
  }

  return {
    plain: await start({ backend: 'memory:' }),
    singleProcess: await start({ backend: 'memory:?singleProcess=true' }),
    allowed: await start({ backend: 'memory:', strict: { allow: ['memory-deployed'] } }),
    fake: await provideFakeLocks().locks.using('order', () => 'ran'),
  };
}

async function readOutcome(child) {
  const [outcome] = await once(child, 'message');
  child.disconnect();
  return outcome;
}

/** Imitates a worker of Jest or Vitest, which is a child process with an IPC channel. */
function startTestWorker() {
  return spawn(process.execPath, [import.meta.filename], { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
}

if (process.send) {
  process.send(await startApplications());
} else {
  const children = role === 'cluster' ? [cluster.fork(), cluster.fork()] : [startTestWorker()];
  console.log(JSON.stringify(await Promise.all(children.map(readOutcome))));
}
