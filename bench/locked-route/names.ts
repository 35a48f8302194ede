/** The name of each case. The first is the baseline. */
export const ROUTE_LOCKS = ['SET NX', '@UseLock', '@Locked'] as const;
export type RouteLock = (typeof ROUTE_LOCKS)[number];

export const ROUTE_METRIC = 'CPU µs/request';
