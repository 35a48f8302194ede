/**
 * The part of the lock script that implements shared locks (read-write locks) and permits (semaphores). The owner ID of
 * a shared lock ends with `~`, and that of a permit ends with `~<permit limit>`.
 *
 * Keys: `lock`, `floor`, `queue` and `waiters`, as described in `lock.script.ts`. While a key is shared:
 * - `lock` holds `<first token>.<count>.+` and expires with the last shared holder, so all other clients see the key as
 *   locked.
 * - The field `+` of the `waiters` hash lists the holders, each as `<expiry in ms>.<first token>.<count>.<owner>;`.
 *
 * Arguments and results are documented at each operation in {@link SHARED_LOCK_OPERATIONS}. As with exclusive locks,
 * releases and renewals start with a write that Redis accepts even after it has reached `maxmemory`.
 */
export const SHARED_LOCK_SOURCE = `
local SHARED_MARKER = '+'

local function is_shared_owner(owner) return string.find(owner, '~', 1, true) ~= nil end

local function get_permits(owner) return tonumber(string.match(owner, '~(%d+)$') or '') or math.huge end

-- Like the queue functions, these are created on first use.
local shared
local function get_shared()
  if shared then return shared end
  shared = {}
  local now_ms = math.floor(now_us / 1000)

  -- Returns the unexpired shared holders, or nil if the key is free or held exclusively.
  function shared.list()
    local _, _, holder = string.match(lock_value or '', VALUE_PATTERN)
    local encoded = holder == SHARED_MARKER and redis.call('HGET', waiters, SHARED_MARKER)
    if not encoded then return nil end
    local found = {}
    for expires_at, first, count, owner in string.gmatch(encoded, '(%d+)%.(%d+)%.(%d+)%.([^;]*);') do
      if tonumber(expires_at) > now_ms then
        found[#found + 1] = { expires_at = tonumber(expires_at), first = first, count = count, owner = owner }
      end
    end
    return found
  end

  function shared.to_value(entry) return entry.first .. '.' .. entry.count .. '.' .. entry.owner end

  function shared.find(holders, owner)
    for i, entry in ipairs(holders or {}) do
      if entry.owner == owner then return entry, i end
    end
  end

  -- Returns the effective permit limit: the lowest among the holders and this owner.
  function shared.limit(holders, owner)
    local limit = get_permits(owner)
    for _, entry in ipairs(holders) do limit = math.min(limit, get_permits(entry.owner)) end
    return limit
  end

  -- Whether the owner may take a shared lock: the key is free, or it is shared and below the permit limit.
  function shared.can_join(holders, owner)
    if lock_value and not holders then return false end
    return #(holders or {}) < shared.limit(holders or {}, owner)
  end

  -- Returns the ms until the first holder expires if the owner wants a permit, and otherwise until the lock expires.
  function shared.remaining(holders, owner)
    local first_expiry = math.huge
    for _, entry in ipairs(holders or {}) do first_expiry = math.min(first_expiry, entry.expires_at) end
    if first_expiry == math.huge or get_permits(owner) == math.huge then return redis.call('PTTL', lock) end
    return format_int(first_expiry - now_ms)
  end

  function shared.save(holders)
    if #holders == 0 then
      redis.call('DEL', lock)
      redis.call('HDEL', waiters, SHARED_MARKER)
      lock_value = false
      return
    end
    local parts, last_expiry = {}, 0
    for i, entry in ipairs(holders) do
      parts[i] = format_int(entry.expires_at) .. '.' .. shared.to_value(entry) .. ';'
      last_expiry = math.max(last_expiry, entry.expires_at)
    end
    local ms = format_int(last_expiry - now_ms)
    redis.call('PEXPIRE', lock, ms)
    redis.call('HSET', waiters, SHARED_MARKER, table.concat(parts))
    extend_ttl(waiters, tonumber(ms))
  end

  function shared.add(holders, owner, token_count, ms)
    holders = holders or {}
    if lock_value then
      local first = math.max(now_us, last_token + 1)
      set_floor(first + token_count - 1)
      holders[#holders + 1] = { first = format_int(first) }
    else
      holders[1] = { first = string.match(grant(SHARED_MARKER, token_count, ms), VALUE_PATTERN) }
    end
    local entry = holders[#holders]
    entry.expires_at, entry.count, entry.owner = now_ms + tonumber(ms), format_int(token_count), owner
    shared.save(holders)
    return shared.to_value(entry)
  end

  -- Extends a shared hold to the full lease: it was provisional, or the reply to an earlier request was lost.
  function shared.extend(holders, own_entry, lease_ms)
    own_entry.expires_at = math.max(own_entry.expires_at, now_ms + lease_ms)
    shared.save(holders)
    return '1 ' .. shared.to_value(own_entry)
  end

  -- With keep_ms, the holder's entry loses its owner ID but still counts towards the permit limit until it expires.
  function shared.release(held_value, used, keep_ms)
    local holders = shared.list()
    local entry, i = shared.find(holders, string.match(held_value, '^%d+%.%d+%.(.*)$'))
    if not entry or shared.to_value(entry) ~= held_value then return '0' end
    if keep_ms == '0' then
      table.remove(holders, i)
    else
      entry.expires_at, entry.owner = now_ms + tonumber(keep_ms), string.match(entry.owner, '~.*$')
    end
    shared.save(holders)
    -- If the floor is ahead of the clock, return the unused tokens, unless later tokens have been issued since.
    local unused = tonumber(entry.count) - tonumber(used)
    if unused > 0 and last_token > now_us and last_token == entry.first + entry.count - 1 then
      set_floor(last_token - unused)
    end
    if lock_value or gap_ms == '0' or not get_wait_queue().open_gap_if_due() then
      if is_queued then get_wait_queue().hand_off() end
    end
    return '1'
  end

  return shared
end
`;

/** The operations on shared locks. Each takes the lock, floor, queue and waiters keys. */
export const SHARED_LOCK_OPERATIONS = `
-- Acquires a shared lock or a permit.
-- Arguments: owner, lease in ms, number of tokens, TTL of the queue entry in ms (0 = do not queue)
-- Result:    as for acquire. A new grant ends with ' <effective limit>' if another holder has a lower permit limit.
function operations.share(k, owner, lease_ms, token_count, waiter_ttl_ms)
  read_state(k)
  local holders = get_shared().list()
  local own_entry = shared.find(holders, owner)
  if own_entry then return shared.extend(holders, own_entry, lease_ms) end
  local _, _, holder = string.match(lock_value or '', VALUE_PATTERN)
  if lock_value and not holders then
    -- An older version of this library, without shared locks, has handed the key off to this owner exclusively.
    if holder == owner then return operations.acquire(k, owner, lease_ms, token_count, waiter_ttl_ms) end
    return get_wait_queue().reply_busy(owner, token_count, waiter_ttl_ms, redis.call('PTTL', lock), not holder)
  end
  if gap_ms ~= '0' and not lock_value then
    local remaining_ms = get_wait_queue().gap_remaining()
    if remaining_ms > 0 then return wait_queue.reply_busy(owner, token_count, waiter_ttl_ms, remaining_ms, false) end
  end
  -- Serve earlier waiters first. If they are shared waiters, the handoff may reach this owner too.
  local head = is_queued and get_wait_queue().head()
  if head and head.owner ~= owner then
    wait_queue.hand_off()
    holders = shared.list()
    own_entry = shared.find(holders, owner)
    if own_entry then return shared.extend(holders, own_entry, lease_ms) end
    head = wait_queue.head()
  end
  if (head and head.owner ~= owner) or not shared.can_join(holders, owner) then
    return get_wait_queue().reply_busy(owner, token_count, waiter_ttl_ms, shared.remaining(holders, owner), false)
  end
  if head then wait_queue.dequeue(owner) end
  local granted_value = shared.add(holders, owner, token_count, lease_ms)
  if gap_ms ~= '0' then get_wait_queue().start_gap_interval() end
  local limit = shared.limit(shared.list(), owner)
  if head then wait_queue.hand_off() end
  return '1 ' .. granted_value .. (limit < get_permits(owner) and ' ' .. format_int(limit) or '')
end

-- Returns the shared holder with this lock value, and the list of all holders.
local function find_by_value(held_value)
  local holders = get_shared().list()
  local own_entry = shared.find(holders, string.match(held_value, '^%d+%.%d+%.(.*)$'))
  if own_entry and shared.to_value(own_entry) == held_value then return own_entry, holders end
end

-- Renews a shared lock or a permit.
-- Arguments: lock value, lease in ms
-- Result:    '1', or '0' if the lock is no longer held
function operations.keep(k, held_value, lease_ms)
  read_state(k)
  if lock_value == held_value then
    redis.call('PEXPIRE', lock, lease_ms)
    return '1'
  end
  local own_entry, holders = find_by_value(held_value)
  if not own_entry then return '0' end
  own_entry.expires_at = math.floor(now_us / 1000) + lease_ms
  shared.save(holders)
  return '1'
end

-- Checks whether more callers of the holder's process may join its shared hold.
-- Arguments: lock value
-- Result:    '1' if the lock is still held and no process is waiting, otherwise '0'
function operations.admits(k, held_value)
  read_state(k)
  local own_entry = find_by_value(held_value)
  if lock_value ~= held_value and not own_entry then return '0' end
  return is_queued and get_wait_queue().live_head() and '0' or '1'
end
`;
