import { ConsoleLogger, type LogLevel } from '@nestjs/common';

/**
 * Records the values passed to the logger, and the text and JSON that the ConsoleLogger of NestJS would write for them.
 */
export class LogRecorder extends ConsoleLogger {
  readonly messages: unknown[] = [];
  readonly written: string[] = [];

  protected override printMessages(messages: unknown[], context?: string, level: LogLevel = 'log'): void {
    this.messages.push(...messages);
    for (const message of messages) {
      this.written.push(`${context ?? ''} ${this.stringifyMessage(message, level)}`);
      const logged = this.getJsonLogObject(message, { context: context ?? '', logLevel: level });
      this.written.push(JSON.stringify(logged));
    }
  }

  protected override printStackTrace(stack: string): void {
    this.written.push(stack);
  }
}
