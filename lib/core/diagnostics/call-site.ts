/** One line of a stack trace: `at Orders.pay (/app/src/orders.ts:12:5)`. */
const FRAME = /^ *at (?:async )?(?:(.*) \()?(.*):(\d+):\d+\)?$/;

/** Between `@Locked` and this file are more frames than the ten that Node keeps. */
const DEPTH = 20;

/** Which line of the application is running. The trace is read when somebody asks for it: of most nobody does. */
export class CallSite {
  readonly #trace: { readonly stack?: string } = {};

  constructor() {
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = DEPTH;
    Error.captureStackTrace(this.#trace);
    Error.stackTraceLimit = stackTraceLimit;
  }

  /** `Orders.pay (/app/src/orders.ts:12)`; empty where the trace does not reach so far. */
  toString(): string {
    const frames = (this.#trace.stack ?? '').split('\n').flatMap((line) => {
      const [, work = '', file, row] = FRAME.exec(line) ?? [];
      return file === undefined ? [] : [{ work, file, row }];
    });
    // The first one is this file.
    const [, ourFolder = ''] = /^(.*[/\\])core[/\\]diagnostics[/\\][^/\\]+$/.exec(frames[0]?.file ?? '') ?? [];
    const isOurs = (file: string): boolean => ourFolder !== '' && file.startsWith(ourFolder);
    const site = frames.find(({ file }) => !isOurs(file) && !/^node:|[/\\]node_modules[/\\]/.test(file));
    if (!site) return '';
    const line = `${site.file}:${String(site.row)}`;
    return site.work === '' ? line : `${site.work} (${line})`;
  }
}
