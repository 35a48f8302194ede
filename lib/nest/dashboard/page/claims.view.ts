import type { Claim } from './api.js';
import { h } from './dom.js';
import { escapeInvisible, formatDuration, formatTime } from './format.js';
import { cell, keyText, note, table } from './parts.js';

export function claimTable(claims: readonly Claim[], allowRevoke: boolean): HTMLElement {
  const headings = ['Key', 'Owner', 'Expires in', 'Token', ...(allowRevoke ? ['Action'] : [])];
  const bodies = claims.map((claim) => h('tbody', { 'data-id': claim.key }, claimRow(claim, allowRevoke)));
  return table('claims', headings, bodies);
}

export function ownerText(owner: string): HTMLElement {
  return h('bdi', { class: 'owner' }, owner);
}

function claimRow(claim: Claim, allowRevoke: boolean): HTMLElement {
  const { key, owner, token, expiresAt, expiresInMs } = claim;
  return h(
    'tr',
    {},
    h('th', { scope: 'rowgroup' }, keyText(key)),
    cell('Owner', ownerText(owner)),
    cell('Expires in', h('div', { class: 'figure' }, formatDuration(expiresInMs)), note(formatTime(expiresAt))),
    cell('Token', h('code', { class: 'token' }, token)),
    allowRevoke && cell('Action', revokeButton(claim)),
  );
}

function revokeButton({ key, owner }: Claim): HTMLElement {
  const label = escapeInvisible(`Revoke the claim on ${key} from ${owner}`);
  return h('button', { type: 'button', class: 'action', 'aria-label': label, 'data-claim': key }, 'Revoke');
}
