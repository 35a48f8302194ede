/**
 * The part of the lock script that writes a lock again after the server has lost it. `recovery/restart-recovery.ts` says
 * when a holder may ask for that. This operation adds the evidence that only the server has.
 *
 * Every grant raises the floor to the server's clock, and the floor outlives the lock. So if the floor is older than this
 * server's start and the holder's last contact with the previous server, this server has granted the key to nobody. Whatever
 * else the key contains then comes from a snapshot, or has been restored by another shared holder.
 *
 * The holder gives that time as an age, which does not depend on the clocks of the two servers. The floor must also be below
 * the holder's token, which does not depend on the delay of this request.
 */
export const RESTORE_OPERATION = `
-- Restores an exclusive lock, a shared lock or a permit, or renews it if it is there.
-- Arguments: lock value, lease in ms, time in microseconds for which the key must have had no other grant
-- Result:    '1', or '0' if the key may have had another holder
function operations.restore(k, held_value, lease_ms, unused_for_us)
  local first, count, owner = string.match(held_value, VALUE_PATTERN)
  local renew = is_shared_owner(owner) and operations.keep or operations.renew
  if renew(k, held_value, lease_ms) == '1' then return '1' end

  read_state(k)
  local own_last_token = first + count - 1
  local is_floor_old = last_token < math.min(now_us - unused_for_us, tonumber(first))
  if not is_floor_old and last_token ~= own_last_token then return '0' end

  -- Only the lock of an earlier holder is replaced. It had ended before this holder's grant.
  local holders = is_shared_owner(owner) and get_shared().list()
  if lock_value and not holders then
    local stored_first = string.match(lock_value, VALUE_PATTERN)
    if not (is_floor_old and stored_first and stored_first + 0 < first + 0) then return '0' end
    redis.call('DEL', lock)
  end

  local new_value = is_shared_owner(owner) and first .. '.' .. count .. '.' .. SHARED_MARKER or held_value
  if not holders and not redis.call('SET', lock, new_value, 'PX', lease_ms, 'NX') then return '0' end

  if is_shared_owner(owner) then
    -- The floor stays, or the other shared holders would take this for a new grant. The permit limit is not checked,
    -- because a snapshot can list holders that have left.
    holders = holders or {}
    local expires_at = math.floor(now_us / 1000) + lease_ms
    holders[#holders + 1] = { expires_at = expires_at, first = first, count = count, owner = owner }
    shared.save(holders)
  else
    set_floor(own_last_token)
  end
  return '1'
end
`;
