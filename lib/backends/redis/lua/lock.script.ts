import { QUEUE_SOURCE } from './queue.script.js';
import { FAST_PATH_SOURCE } from './fast-path.script.js';
import { SHARED_LOCK_OPERATIONS, SHARED_LOCK_SOURCE } from './shared-lock.script.js';

/** How long a waiter is taken for alive after it has looked, in ms, at most. */
export const MAX_WAITER_TTL_MS = 5_000;

/**
 * Everything a Redis does for us, as one script: a batch of operations, each with its own result, so that those of one
 * tick travel together and one that fails does not take its neighbours along.
 *
 * Keys of an operation: lock, token floor, queue, waiters (`renew`, `drop`: the lock alone; `mark`: the mark alone). The lock
 * is a plain string `<first token>.<count>.<owner>`; `queue` orders the waiting processes by the server's ticket, `waiters`
 * tells of each until when it is taken for alive, how many tokens it wants, and on which channel it hears.
 *
 * First write of a release is DEL or PEXPIRE, and `renew` writes nothing else: a full server accepts them.
 */
export const SOURCE = `
local redis, string, tonumber, KEYS = redis, string, tonumber, KEYS
local text = ARGV[1]
local channel, gap, at = string.match(text, '^([^\\n]*)\\n([^\\n]*)\\n()')
-- Its name, four arguments, and where the next one begins.
local OPERATION = '^([^\\n]*)\\n([^\\n]*)\\n([^\\n]*)\\n([^\\n]*)\\n([^\\n]*)\\n()'
local time = redis.call('TIME')
local now_us = time[1] * 1000000 + time[2]
local DAY_MS, DAY_AND_A_MS = 86400000, '86400001'
local replies, k = {}, 1
${FAST_PATH_SOURCE}
local LONGEST_ALIVE_MS = ${String(MAX_WAITER_TTL_MS)}
local BLOCK = '^(%d+)%.(%d+)%.(.*)$'

-- Of the operation that runs: its keys, and what was found under the first two.
local lock, floor, queue, waiters
local value, last, is_queued

local function whole(number) return string.format('%.0f', number) end

local function read(k)
  lock, floor, queue, waiters = KEYS[k], KEYS[k + 1], KEYS[k + 2], KEYS[k + 3]
  local found = redis.call('MGET', lock, floor)
  value, last = found[1], tonumber(found[2] or 0) or 0
  is_queued = last < 0
  if is_queued then last = -last end
end

-- The floor outlives its last token by a day, on the server's clock. It is negative while somebody may be queued: so
-- nobody has to ask the queue where there is none.
local function set_floor(token)
  last = token
  local ms = DAY_AND_A_MS
  if token - now_us > 1000 then ms = whole(DAY_MS + math.ceil((token - now_us) / 1000)) end
  redis.call('SET', floor, whole(is_queued and -token or token), 'PX', ms)
end

local function grant(owner, turns, ms)
  local first = now_us
  if last >= first then first = last + 1 end
  value = whole(first) .. '.' .. turns .. '.' .. owner
  -- MGET finds nothing where something stands that is no string: it is not ours to replace.
  if not redis.call('SET', lock, value, 'PX', ms, 'NX') then
    error({ err = 'WRONGTYPE ' .. redis.call('TYPE', lock).ok })
  end
  set_floor(first + turns - 1)
  return value
end

local function outlive(key, ms)
  if redis.call('PTTL', key) < ms then redis.call('PEXPIRE', key, ms) end
end

-- Of those below: the two need each other.
local waiting
${SHARED_LOCK_SOURCE}
${QUEUE_SOURCE}local operations = {}

function operations.acquire(k, owner, lease, turns, alive_ms)
  read(k)
  if value then
    local _, _, holder = string.match(value, BLOCK)
    if holder ~= owner then
      return waiting().refuse(owner, turns, alive_ms, redis.call('PTTL', lock), not holder)
    end
    redis.call('PEXPIRE', lock, lease)
    return '1 ' .. value
  end
  if gap ~= '0' then
    local left = waiting().gap_left()
    if left > 0 then return queueing.refuse(owner, turns, alive_ms, left, false) end
  end
  local waiter = is_queued and waiting().head()
  if waiter and waiter.owner ~= owner then
    -- It may be this one's turn after all, or nobody else may be left.
    queueing.hand_over()
    return operations.acquire(k, owner, lease, turns, alive_ms)
  end
  if waiter then queueing.dequeue(owner) end
  grant(owner, turns, lease)
  if gap ~= '0' then queueing.note_demand() end
  return '1 ' .. value
end

-- A quorum has agreed on another block than the one that was granted here.
function operations.raise(k, owner, first, count)
  read(k)
  local _, _, holder = string.match(value or '', BLOCK)
  if holder ~= owner then return '0' end
  redis.call('SET', lock, first .. '.' .. count .. '.' .. owner, 'KEEPTTL')
  set_floor(math.max(last, first + count - 1))
  return '1'
end

function operations.renew(k, held, lease)
  if redis.call('MGET', KEYS[k])[1] ~= held then return '0' end
  redis.call('PEXPIRE', KEYS[k], lease)
  return '1'
end

function operations.release(k, held, used, keep)
  read(k)
  if value ~= held then return is_sharer(held) and shares().release(held, used, keep) or '0' end
  if keep == '0' then
    redis.call('DEL', lock)
    value = false
  else
    redis.call('PEXPIRE', lock, keep)
    redis.call('SET', lock, '0.0.', 'PX', keep)
  end
  -- Tokens that were not handed out are given back where they would outrun the clock.
  if last > now_us then
    local first, count = string.match(held, BLOCK)
    if used + 0 < count + 0 then set_floor(first + used - 1) end
  end
  if keep ~= '0' then
    if is_queued then waiting().ask_to_look(0) end
  elseif gap == '0' or not waiting().open_gap() then
    if is_queued then waiting().hand_over() end
  end
  return '1'
end

-- A release that needs no other key, and tells nobody.
function operations.drop(k, held, keep)
  if redis.call('GET', KEYS[k]) ~= held then return '0' end
  if keep == '0' then redis.call('DEL', KEYS[k]) else redis.call('PEXPIRE', KEYS[k], keep) end
  return '1'
end

-- Puts a text where the expected one stands, if there is one to be put, and tells what stands there now. Texts have a =
-- before them: nothing is not the same as an empty one.
function operations.mark(k, expected, text, keep)
  local found = redis.call('GET', KEYS[k])
  found = found and '=' .. found or ''
  if text == '' then
    -- It is only read.
  elseif found == expected then
    redis.call('SET', KEYS[k], string.sub(text, 2))
    if keep ~= '' then redis.call('PEXPIRE', KEYS[k], keep) end
    found = text
  elseif found == text then
    -- Who repeats it writes, too: a connection waits for replicas only if it has written.
    redis.call('SET', KEYS[k], string.sub(text, 2), 'KEEPTTL')
  end
  return '1 ' .. whole(now_us) .. ' ' .. found
end

-- Gives back what the owner holds, or its place in the queue.
function operations.leave(k, owner, used)
  read(k)
  if is_queued then waiting().dequeue(owner) end
  local _, count, holder = string.match(value or '', BLOCK)
  if holder == owner then return operations.release(k, value, used == '' and count or used, '0') end
  if holder == SHARED then
    local own = shares().find(sharing.all(), owner)
    if own then return sharing.release(sharing.block_of(own), used == '' and own.count or used, '0') end
    -- Those behind it may share the key with who holds it.
    if is_queued then waiting().hand_over() end
    return '1'
  end
  -- Nobody else wakes the next one, if a client of another kind holds the key: it must know that it is the head now.
  if is_queued and not holder then waiting().ask_to_look(0) end
  return '1'
end

${SHARED_LOCK_OPERATIONS}
while at <= #text do
  local name, a, b, c, d, after = string.match(text, OPERATION, at)
  local ok, reply = pcall(operations[name], k, a, b, c, d)
  if not ok then
    -- Redis 6 says in front of it where in the script it happened.
    local said = string.gsub(type(reply) == 'table' and reply.err or tostring(reply), '^@?user_script: ?%d+: %-?', '')
    -- This server is a replica, and has done nothing: the driver is to know.
    if string.find(said, '^READONLY') then return redis.error_reply(said) end
    reply = '- ' .. said
  end
  replies[#replies + 1] = reply
  at = after
  k = k + ((name == 'renew' or name == 'drop' or name == 'mark') and 1 or 4)
end
return replies
`;
