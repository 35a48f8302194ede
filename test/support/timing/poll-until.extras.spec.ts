import { pollUntil } from './poll-until.js';

describe('pollUntil', () => {
  it('polls again after an error', async () => {
    let polls = 0;
    await pollUntil('the server is up', async () => {
      if (++polls === 1) throw new Error('ECONNREFUSED');
      return true;
    });
    expect(polls).toBe(2);
  });

  it('fails on a failed assertion, even if the next poll would pass', async () => {
    let polls = 0;
    const polling = pollUntil('the server is up', async () => {
      expect(++polls).toBe(2);
      return true;
    });
    await expect(polling).rejects.toHaveProperty('matcherResult');
  });
});
