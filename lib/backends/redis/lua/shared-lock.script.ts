/**
 * The part of the script that is about keys which several hold together. While they do, the lock is `<first token>.<count>.+`, so
 * that everybody else finds it taken, and lives as long as the last of them. Who they are stands in the field `+` of `waiters`:
 * `<end in ms>.<first token>.<count>.<owner>;` for each. An owner who shares ends with `~`, or with `~5` if it names five permits.
 *
 * As in the other operations, the first write is one that a full server accepts, wherever something is given back or renewed.
 */
export const SHARED_LOCK_SOURCE = `
local SHARED = '+'

local function is_sharer(owner) return string.find(owner, '~', 1, true) ~= nil end

local function permits_of(owner) return tonumber(string.match(owner, '~(%d+)$') or '') or math.huge end

-- Made when first needed, as all about waiting is.
local sharing
local function shares()
  if sharing then return sharing end
  sharing = {}
  local now_ms = math.floor(now_us / 1000)

  -- Those whose time is not over. Nothing, if the key is not shared: it may be free, or held by one.
  function sharing.all()
    local _, _, holder = string.match(value or '', BLOCK)
    local text = holder == SHARED and redis.call('HGET', waiters, SHARED)
    if not text then return nil end
    local found = {}
    for ends, first, count, owner in string.gmatch(text, '(%d+)%.(%d+)%.(%d+)%.([^;]*);') do
      if tonumber(ends) > now_ms then
        found[#found + 1] = { ends = tonumber(ends), first = first, count = count, owner = owner }
      end
    end
    return found
  end

  function sharing.block_of(one) return one.first .. '.' .. one.count .. '.' .. one.owner end

  function sharing.find(all, owner)
    for i, one in ipairs(all or {}) do
      if one.owner == owner then return one, i end
    end
  end

  -- The smallest number that somebody names.
  function sharing.limit(all, owner)
    local limit = permits_of(owner)
    for _, one in ipairs(all) do limit = math.min(limit, permits_of(one.owner)) end
    return limit
  end

  -- Whether this one may join those who hold the key, if anybody does.
  function sharing.has_room(all, owner)
    if value and not all then return false end
    return #(all or {}) < sharing.limit(all or {}, owner)
  end

  -- Until somebody's time is over, or everybody's.
  function sharing.remaining(all, owner)
    local soonest = math.huge
    for _, one in ipairs(all or {}) do soonest = math.min(soonest, one.ends) end
    if soonest == math.huge or permits_of(owner) == math.huge then return redis.call('PTTL', lock) end
    return whole(soonest - now_ms)
  end

  function sharing.save(all)
    if #all == 0 then
      redis.call('DEL', lock)
      redis.call('HDEL', waiters, SHARED)
      value = false
      return
    end
    local text, last_end = {}, 0
    for i, one in ipairs(all) do
      text[i] = whole(one.ends) .. '.' .. sharing.block_of(one) .. ';'
      last_end = math.max(last_end, one.ends)
    end
    local ms = whole(last_end - now_ms)
    redis.call('PEXPIRE', lock, ms)
    redis.call('HSET', waiters, SHARED, table.concat(text))
    outlive(waiters, tonumber(ms))
  end

  function sharing.add(all, owner, turns, ms)
    all = all or {}
    if value then
      local first = math.max(now_us, last + 1)
      set_floor(first + turns - 1)
      all[#all + 1] = { first = whole(first) }
    else
      all[1] = { first = string.match(grant(SHARED, turns, ms), BLOCK) }
    end
    local one = all[#all]
    one.ends, one.count, one.owner = now_ms + tonumber(ms), whole(turns), owner
    sharing.save(all)
    return sharing.block_of(one)
  end

  -- Extends an existing share to the full lease: it was provisional, or the reply to an earlier request was lost.
  function sharing.again(all, own, lease)
    own.ends = math.max(own.ends, now_ms + lease)
    sharing.save(all)
    return '1 ' .. sharing.block_of(own)
  end

  -- What is kept longer belongs to nobody, and still takes a place.
  function sharing.release(held, used, keep)
    local all = sharing.all()
    local one, i = sharing.find(all, string.match(held, '^%d+%.%d+%.(.*)$'))
    if not one or sharing.block_of(one) ~= held then return '0' end
    if keep == '0' then
      table.remove(all, i)
    else
      one.ends, one.owner = now_ms + tonumber(keep), string.match(one.owner, '~.*$')
    end
    sharing.save(all)
    -- Tokens that were not handed out are given back where they would outrun the clock.
    local unused = tonumber(one.count) - tonumber(used)
    if unused > 0 and last > now_us and last == one.first + one.count - 1 then set_floor(last - unused) end
    if value or gap == '0' or not waiting().open_gap() then
      if is_queued then waiting().hand_over() end
    end
    return '1'
  end

  return sharing
end
`;

export const SHARED_LOCK_OPERATIONS = `
function operations.share(k, owner, lease, turns, alive_ms)
  read(k)
  local all = shares().all()
  local own = sharing.find(all, owner)
  if own then return sharing.again(all, own, lease) end
  local _, _, holder = string.match(value or '', BLOCK)
  if value and not all then
    -- A process that knows nothing of shares has handed the key over, for this one alone.
    if holder == owner then return operations.acquire(k, owner, lease, turns, alive_ms) end
    return waiting().refuse(owner, turns, alive_ms, redis.call('PTTL', lock), not holder)
  end
  if gap ~= '0' and not value then
    local left = waiting().gap_left()
    if left > 0 then return queueing.refuse(owner, turns, alive_ms, left, false) end
  end
  -- Who came before is served first, and may be of those who share.
  local first = is_queued and waiting().head()
  if first and first.owner ~= owner then
    queueing.hand_over()
    all = sharing.all()
    own = sharing.find(all, owner)
    if own then return sharing.again(all, own, lease) end
    first = queueing.head()
  end
  if (first and first.owner ~= owner) or not sharing.has_room(all, owner) then
    return waiting().refuse(owner, turns, alive_ms, sharing.remaining(all, owner), false)
  end
  if first then queueing.dequeue(owner) end
  local block = sharing.add(all, owner, turns, lease)
  if gap ~= '0' then waiting().note_demand() end
  local limit = sharing.limit(sharing.all(), owner)
  if first then queueing.hand_over() end
  return '1 ' .. block .. (limit < permits_of(owner) and ' ' .. whole(limit) or '')
end

-- The one of those who share the key that has this block, and all of them.
local function sharing_of(held)
  local all = shares().all()
  local own = sharing.find(all, string.match(held, '^%d+%.%d+%.(.*)$'))
  if own and sharing.block_of(own) == held then return own, all end
end

-- Renews one of those who share the key.
function operations.keep(k, held, lease)
  read(k)
  if value == held then
    redis.call('PEXPIRE', lock, lease)
    return '1'
  end
  local own, all = sharing_of(held)
  if not own then return '0' end
  own.ends = math.floor(now_us / 1000) + lease
  sharing.save(all)
  return '1'
end

-- Whether others may join one who shares the key: it still does, and nobody waits.
function operations.admits(k, held)
  read(k)
  local own = sharing_of(held)
  if value ~= held and not own then return '0' end
  return is_queued and waiting().next() and '0' or '1'
end
`;
