import { IS_BEFORE_NESTJS_12 } from '../../../support/nestjs-version.js';
import { Child } from '../../../support/processes/child.js';

let child: Child;

afterEach(() => child.stop());

it.each(['the default logger', 'bufferLogs: true', 'logger: false', 'a testing module'])(
  'prints the cycle before the process exits, with %s',
  async (variant) => {
    child = new Child('test/integration/nest/options-cycle/output.child.mjs', [variant], { silent: true });
    expect(await child.exited).toEqual({ code: IS_BEFORE_NESTJS_12 ? 0 : 1, signal: null });
    expect(child.output).toContain('options -> Cache -> LockService -> options. Move the methods of Cache');
  },
);
