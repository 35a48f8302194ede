import { Output, styled } from '../../../lib/cli/output/output.js';
import { printTable } from '../../../lib/cli/output/table.js';
import { getTextWidth, wrapText } from '../../../lib/cli/output/text-width.js';

function createOutput(terminal: { columns?: number; hasColors?: () => boolean } = {}) {
  const written: string[] = [];
  const output = new Output({ ...terminal, write: (text) => written.push(text), on: () => undefined });
  return { output, getText: () => written.join('') };
}

describe('Output', () => {
  it('escapes control characters inside a style, and uses styles only on a terminal', () => {
    const [terminal, pipe] = [createOutput({ hasColors: () => true }), createOutput()];
    for (const { output } of [terminal, pipe]) output.line(styled('red', 'a\u001B[2J'));
    expect(terminal.getText()).toBe('\u001B[31ma\\u001b[2J\u001B[39m\n');
    expect(pipe.getText()).toBe('a\\u001b[2J\n');
  });

  it('writes JSON without invisible characters that parses to the same value', () => {
    const { output, getText } = createOutput();
    const value = { key: 'a\u202E\u009B\n\\\u{E0041}' };
    output.json(value);
    expect(getText()).toMatch(/^[ -~\n]+$/);
    expect(JSON.parse(getText())).toEqual(value);
  });

  it('writes nothing while output is deferred, and everything afterwards', async () => {
    const { output, getText } = createOutput();
    const during = await output.deferDuring(async () => {
      output.line('late');
      return getText();
    });
    expect([during, getText()]).toEqual(['', 'late\n']);
  });
});

describe('printTable', () => {
  const titles = ['Key', 'PID', 'Notes'];
  const rows = [
    ['注文:1', '7', ''],
    ['order:22', '8', ''],
  ];

  it('aligns wide characters, and leaves out empty columns', () => {
    const { output, getText } = createOutput({ columns: 13 });
    printTable(output, titles, rows);
    expect(getText()).toBe('KEY       PID\n注文:1    7\norder:22  8\n');
  });

  it('prints blocks instead of truncating in a narrow terminal', () => {
    const { output, getText } = createOutput({ columns: 12 });
    printTable(output, titles, rows);
    expect(getText()).toBe('注文:1\n  PID    7\n\norder:22\n  PID    8\n');
  });
});

describe('text width', () => {
  it.each(Object.entries({ abc: 3, 注文: 4, 한글: 4, '🔒': 2, '❤️': 2, '🇩🇪': 2, 'e\u0301': 1, ｱ: 1 }))(
    'measures %s as %i columns',
    (text, width) => expect(getTextWidth(text)).toBe(width),
  );

  it('does not break a quoted key at its spaces', () => {
    expect(wrapText('The key "a  b c" is free.', 9)).toEqual(['The key', '"a  b c"', 'is free.']);
  });
});
