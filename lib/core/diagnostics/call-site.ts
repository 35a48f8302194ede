/** One line of a stack trace: `at Orders.pay (/app/src/orders.ts:12:5)`. */
const FRAME = /^ *at (?:async )?(?:(.*) \()?(.*):(\d+):\d+\)?$/;

/** The path of this file, or of the chunk that contains it in the package. The group is the library's root folder. */
const OWN_FILE = /^(.*[/\\])(?:core[/\\]diagnostics[/\\][^/\\]+|chunks[/\\]core\.chunk\.js)$/;

/** There are more frames between `@Locked` and this file than the ten that Node captures by default. */
const STACK_DEPTH = 25;

/** Captures the application code that made a call. The stack trace is formatted lazily, because it is rarely needed. */
export class CallSite {
  readonly #trace: { readonly stack?: string } = {};

  constructor() {
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = STACK_DEPTH;
    Error.captureStackTrace(this.#trace);
    Error.stackTraceLimit = stackTraceLimit;
  }

  /**
   * Returns, for example, `Orders.pay (/app/src/orders.ts:12)`, or an empty string if the trace has no application
   * frame.
   */
  toString(): string {
    const frames = (this.#trace.stack ?? '').split('\n').flatMap((line) => {
      const [, functionName = '', file, lineNumber] = FRAME.exec(line) ?? [];
      return file === undefined ? [] : [{ functionName, file, lineNumber }];
    });
    // The first frame is in this file, so it gives the library's root folder.
    const [, libraryRoot = ''] = OWN_FILE.exec(frames[0]?.file ?? '') ?? [];
    const isLibraryFile = (file: string): boolean => libraryRoot !== '' && file.startsWith(libraryRoot);
    const site = frames.find(({ file }) => !isLibraryFile(file) && !/^node:|[/\\]node_modules[/\\]/.test(file));
    if (!site) return '';
    const location = `${site.file}:${String(site.lineNumber)}`;
    return site.functionName === '' ? location : `${site.functionName} (${location})`;
  }
}
