import { formatEffect } from '../../../bench/page/effect.js';
import { renderSummary } from '../../../bench/page/summary-block.js';
import { getSpread } from '../../../bench/support/samples.js';

it.each([
  { rounds: [1.07, 1.12, 1.4], text: '1.12 × (1.07–1.40)' },
  { rounds: [0.33, 0.41, 0.47], text: '0.41 × (0.33–0.47)' },
  { rounds: [0.72, 0.94, 1.24], text: 'no difference measured (0.72–1.24)' },
  { rounds: [0.98, 1.46, 2.21], text: 'no difference measured (0.98–2.21)' },
  { rounds: [1, 1.1, 1.2], text: 'no difference measured (1.00–1.20)' },
  { rounds: [1.003, 1.01, 1.02], text: 'no difference measured (1.00–1.02)' },
  { rounds: [0.9, 0.95, 0.997], text: 'no difference measured (0.90–1.00)' },
])('prints the ratios $rounds as "$text"', ({ rounds, text }) => {
  expect(formatEffect(getSpread(rounds))).toBe(text);
});

it('the summary shows no gain when noise makes the library look cheaper than the baseline', () => {
  const row = {
    label: 'A route',
    comparedWith: 'NestJS',
    unit: 'µs',
    baseline: [400, 500, 400],
    subject: [380, 400, 480],
  };

  expect(renderSummary([row])).toContain('| A route | NestJS | µs | 400 | 400 | no difference measured (0.80–1.20) |');
});
