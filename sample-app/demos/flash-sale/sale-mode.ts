/** How the flash sale protects an order: with the lock and fencing, with the lock only, or not at all. */
export type Mode = 'locked' | 'unguarded' | 'unlocked';

/** The message patterns of the two unsafe modes. */
export const PLACE_UNGUARDED = 'order.place.unguarded';
export const PLACE_UNLOCKED = 'order.place.unlocked';
