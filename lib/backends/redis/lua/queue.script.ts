/** Channels with this ending are counted: if nobody listens to one, its process has died. */
export const COUNTED_SUFFIX = ':counted';

/**
 * The part of the script that is about waiting: `queue` has the owners who wait, in order, and `waiters` what is known of each. Both
 * live as long as somebody waits.
 */
export const QUEUE_SOURCE = `
-- Who has queued for less time is taken to be alive.
local NEW_MS = 10

-- All about waiting. Made when first needed: a script that finds nobody waiting, as most do, is a third faster for it.
local queueing
function waiting()
  if queueing then return queueing end
  queueing = {}
  local now_ms = math.floor(now_us / 1000)

  function queueing.dequeue(owner)
    redis.call('ZREM', queue, owner)
    redis.call('HDEL', waiters, owner)
  end

  -- First of the queue that is alive; the dead before it are dropped.
  function queueing.head()
    while is_queued do
      local owner, ticket = unpack(redis.call('ZRANGE', queue, 0, 0, 'WITHSCORES'))
      if not owner then
        is_queued = false
        return nil
      end
      local ends, turns, address = string.match(redis.call('HGET', waiters, owner) or '', BLOCK)
      local ms = ends and tonumber(ends) - now_ms or 0
      if ms > 0 then
        -- Nobody is waited for longer than that: the server's clock has been set back.
        return { owner = owner, ticket = ticket, ms = math.min(ms, LONGEST_ALIVE_MS), turns = turns, address = address }
      end
      queueing.dequeue(owner)
    end
  end

  -- The same, without those whose process has died while they waited: Redis says how many have heard a message. That is an empty one
  -- and not the grant, because a replica passes messages on to listeners who are not counted here.
  function queueing.next()
    for waiter in queueing.head do
      local is_new = now_us - waiter.ticket < 1000 * NEW_MS or not string.find(waiter.address, '${COUNTED_SUFFIX}$')
      if is_new or redis.pcall('PUBLISH', waiter.address, '') ~= 0 then return waiter end
      queueing.dequeue(waiter.owner)
    end
  end

  function queueing.tell(waiter, message)
    -- Who may not publish has waiters who look by themselves.
    if waiter.address ~= '' then redis.pcall('PUBLISH', waiter.address, message) end
  end

  function queueing.ask_to_look(in_ms)
    local waiter = queueing.next()
    if waiter then queueing.tell(waiter, 'look ' .. in_ms .. ' ' .. waiter.owner) end
  end

  local function give(waiter, block)
    queueing.tell(waiter, 'granted ' .. whole(now_us) .. ' ' .. whole(waiter.ms) .. ' ' .. block)
    return waiter.ms
  end

  -- The key goes to the head of the queue, for as long as that one would have been waited for. If that one shares it, those behind
  -- it share it, too, as far as there is room.
  function queueing.hand_over()
    local longest = 0
    while true do
      local waiter = queueing.next()
      if not waiter then return longest end
      if not is_sharer(waiter.owner) then
        if value then return longest end
        queueing.dequeue(waiter.owner)
        return give(waiter, grant(waiter.owner, waiter.turns, whole(waiter.ms)))
      end
      local all = shares().all()
      if not sharing.has_room(all, waiter.owner) then return longest end
      queueing.dequeue(waiter.owner)
      longest = math.max(longest, give(waiter, sharing.add(all, waiter.owner, waiter.turns, whole(waiter.ms))))
    end
  end

  -- While the gap for clients that poll is open, none of ours takes the key.
  function queueing.gap_left()
    local left = (tonumber(redis.call('HGET', waiters, '') or 0) or 0) - now_ms
    -- No gap is as long: the server's clock has been set back.
    if left > tonumber(gap) then return -math.huge end
    return left
  end

  local function set_gap_end(ends)
    redis.call('HSET', waiters, '', whole(ends))
    outlive(waiters, 1000 + gap)
  end

  -- Ours have the key again: from the first time on a gap is due within a second. One that nobody has for long needs none.
  function queueing.note_demand()
    if redis.call('HEXISTS', waiters, '') == 0 then set_gap_end(now_ms) end
  end

  -- From a turn at the begin of a gap to one at the end of the next is a second; at most half of the time is gaps.
  function queueing.open_gap()
    if queueing.gap_left() > -math.max(gap, 1000 - 2 * gap) then return false end
    set_gap_end(now_ms + gap)
    queueing.ask_to_look(gap)
    return true
  end

  function queueing.enqueue(owner, turns, ms)
    if redis.call('ZSCORE', queue, owner) then
      -- Not refused by a full server, and nor is what follows: who has a place keeps it.
      redis.call('PEXPIRE', queue, math.max(ms, redis.call('PTTL', queue)))
    else
      local tail = redis.call('ZRANGE', queue, -1, -1, 'WITHSCORES')[2]
      redis.call('ZADD', queue, whole(math.max(now_us, tonumber(tail or 0) + 1)), owner)
    end
    redis.call('HSET', waiters, owner, whole(now_ms + ms) .. '.' .. turns .. '.' .. channel)
    outlive(queue, ms)
    outlive(waiters, ms)
    if not is_queued then
      is_queued = true
      set_floor(math.max(last, 1))
    end
  end

  -- Who was not granted waits, if it wants to.
  function queueing.refuse(owner, turns, alive_ms, remaining, is_foreign)
    local is_head = false
    if alive_ms ~= '0' then
      queueing.enqueue(owner, turns, tonumber(alive_ms))
      local first = queueing.head()
      is_head = first and first.owner == owner
    end
    return '0 ' .. remaining .. ' ' .. whole(now_us) .. ' ' .. (is_foreign and is_head and 1 or 0)
  end

  return queueing
end

`;
