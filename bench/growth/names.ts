export const GROWTH = 'growth';

/** The columns. The first is the CPU time at ten times the size, divided by that at the smaller size. */
export const GROWTH_METRICS = { growth: 'growth', size: 'n', small: 'CPU ms at n', large: 'CPU ms at 10 n' } as const;

/** A cost that is proportional to the size grows 10 times, and a quadratic one up to 100 times. */
export const MAX_GROWTH = 15;
