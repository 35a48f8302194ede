// Recognises the errors of Redis and its drivers by their text.

import { LockBackendError } from '../../../core/contract/errors.js';

/**
 * Error replies after which a retry may succeed, for example while the server loads data, fails over, migrates a
 * slot, or has run out of memory or disk space.
 */
export const TRANSIENT_REPLY =
  /^(LOADING|READONLY|MASTERDOWN|NOREPLICAS|CLUSTERDOWN|TRYAGAIN|MOVED|ASK|BUSY|OOM|MISCONF) /;

/**
 * What a server says before it closes a new connection. The reply can get lost, and the refusal then looks like any other
 * outage, so it always counts as one.
 */
export const CONNECTION_REFUSAL = /^(ERR max number of clients|DENIED Redis is running in protected mode)/;

/** What ioredis and node-redis report if the server closes a connection without an error. */
export const CLOSED_BY_SERVER = /Connection is closed|Reached the max retries per request|Socket closed unexpectedly/;
export const CLOSED_BEFORE_TLS = /disconnected before secure TLS connection/;
/** A server that closes a connection with unread requests resets it instead. */
export const RESET_BY_SERVER = /\b(ECONNRESET|EPIPE)\b/;

/** The replies with which Amazon ElastiCache asks a client to repeat its login later. */
export const LOGIN_POSTPONED =
  /^ERR ((IAM Authentication )?service is not available|Exceeded limit of IAM Authentication)/;

/** The second wording is that of Alibaba Cloud's proxy. */
export const CROSS_SLOT = /^CROSSSLOT |^ERR .*keys must in same slot/;

/** ACL errors, in the wordings that Redis uses for direct commands and inside scripts. */
const COMMAND_DENIED = /NOPERM.*\bcommand\b|can't run this command|no permissions to run the/;
const KEY_DENIED = /NOPERM.*\bkeys?\b|can't access .* keys|no permissions to access the .* key/;

/** An error reply of Redis starts with an upper-case code. The backend's own error messages must not look like one. */
const ERROR_REPLY = /^[A-Z]+ /;

/**
 * Whether the server rejected the command with an error reply. UNBLOCKED does not count: it interrupts WAIT after the
 * write was applied.
 */
export function isErrorReply(cause: unknown): boolean {
  const text = getErrorText(cause);
  return ERROR_REPLY.test(text) && !text.startsWith('UNBLOCKED');
}

/** Whether the server has said why it closes a new connection. */
export function isConnectionRefusal(cause: unknown): boolean {
  return CONNECTION_REFUSAL.test(getErrorText(cause));
}

/** Whether the server, or something on the way to it, has closed or reset a connection without giving a reason. */
export function isClosedByServer(cause: unknown): boolean {
  return [CLOSED_BY_SERVER, RESET_BY_SERVER].some((pattern) => pattern.test(String(cause)));
}

/** Whether the server rejected a script because its keys are in different hash slots. No part of the script has run. */
export function isCrossSlot(cause: unknown): boolean {
  return CROSS_SLOT.test(getErrorText(cause));
}

/** Whether the server has refused a login. */
export function isWrongPassword(cause: unknown): boolean {
  return getErrorText(cause).startsWith('WRONGPASS');
}

/** Whether the user's ACL forbids a command. */
export function isCommandDenied(cause: unknown): boolean {
  return COMMAND_DENIED.test(getErrorText(cause));
}

/** Whether the user's ACL forbids a key. */
export function isKeyDenied(cause: unknown): boolean {
  return KEY_DENIED.test(getErrorText(cause));
}

/**
 * Whether the cluster may be migrating the lock's slot. During a migration, multi-key commands are redirected between
 * masters.
 */
export function isSlotMigration(error: unknown): boolean {
  return error instanceof LockBackendError && /^(TRYAGAIN|ASK|MOVED) /.test(getErrorText(error.cause));
}

/** What ioredis reports after `sentinelCommandTimeout`: for one Sentinel, or when it has asked all of them. */
const SENTINEL_TIMEOUT = /(failed to connect to sentinel|All sentinels are unreachable).* Command timed out$/;

export function isSentinelTimeout(cause: unknown): boolean {
  return Error.isError(cause) && SENTINEL_TIMEOUT.test(cause.message);
}

/** The prefix that ioredis adds to the last error when it gives up on a cluster or on all Sentinels. */
const DRIVER_PREFIX = /^(Too many Cluster redirections|All sentinels are unreachable).*? Last error: (\w*Error: )?/;

/** Returns the error message without the driver's prefix, so that it starts with the server's error code, if any. */
export function getErrorText(cause: unknown): string {
  const text = Error.isError(cause) ? cause.message : String(cause);
  return text.replace(DRIVER_PREFIX, '');
}
