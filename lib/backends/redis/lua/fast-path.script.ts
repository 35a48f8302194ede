/**
 * The first part of the lock script: a fast path that acquires, renews and releases uncontended exclusive locks. It
 * defines no functions, because creating them would cost more than the work itself.
 *
 * The fast path stops at the first operation that it cannot handle, before writing anything for it, and the rest of the
 * script continues from there. Both paths must behave identically.
 *
 * An operation takes up to four Redis keys: `lock` stores the lock value (`<first token>.<count>.<owner>`), `floor` the
 * last fencing token issued, `queue` the waiting order, and `waiters` each waiter's details. The owner is the random ID
 * of an acquisition.
 *
 * Keys, arguments and results are the same as in `lock.script.ts`:
 *
 * | operation | keys                        | arg1       | arg2        | arg3             | result           |
 * | --------- | --------------------------- | ---------- | ----------- | ---------------- | ---------------- |
 * | `acquire` | lock, floor, queue, waiters | owner      | lease in ms | number of tokens | `1 <lock value>` |
 * | `renew`   | lock                        | lock value | lease in ms |                  | `1`              |
 * | `release` | lock, floor, queue, waiters | lock value | tokens used | `0` (no minHold) | `1`              |
 */
export const FAST_PATH_SOURCE = `
-- Formatting a number takes Lua longer than a Redis command takes to run, so a batch reuses these strings.
local now_text, floor_token, floor_text
while gap_ms == '0' and offset <= #input do
  local name, arg1, arg2, arg3, _, next_offset = string.match(input, OPERATION_PATTERN, offset)
  local reply = '1'
  if name == 'renew' then
    if redis.pcall('MGET', KEYS[k])[1] ~= arg1 or redis.pcall('PEXPIRE', KEYS[k], arg2) ~= 1 then break end
    k = k + 1
  elseif name == 'acquire' or name == 'release' and arg3 == '0' then
    local lock, floor = KEYS[k], KEYS[k + 1]
    local found = redis.pcall('MGET', lock, floor)
    local last_token = tonumber(found[2] or 0)
    if found.err or not last_token or last_token < 0 then break end
    if name == 'acquire' then
      if found[1] then break end
      now_text = now_text or time[1] .. string.sub('00000' .. time[2], -6)
      local first = last_token < now_us and now_us or last_token + 1
      local new_value = (first == now_us and now_text or string.format('%.0f', first)) .. '.' .. arg3 .. '.' .. arg1
      if not (redis.pcall('SET', lock, new_value, 'PX', arg2, 'NX') or {}).ok then break end
      last_token = first + arg3 - 1
      reply = '1 ' .. new_value
    else
      if found[1] ~= arg1 or redis.pcall('DEL', lock) ~= 1 then break end
      if last_token > now_us then
        local first, count = string.match(arg1, '^(%d+)%.(%d+)')
        last_token = arg2 + 0 < count + 0 and first + arg2 - 1
      else
        last_token = false
      end
    end
    if last_token then
      if last_token ~= floor_token then floor_token, floor_text = last_token, string.format('%.0f', last_token) end
      local ms = last_token - now_us <= 1000 and DAY_PLUS_ONE_MS
        or string.format('%.0f', DAY_MS + math.ceil((last_token - now_us) / 1000))
      local set = redis.pcall('SET', floor, floor_text, 'PX', ms)
      if set.err then reply = '- ' .. set.err end
    end
    k = k + 4
  else
    break
  end
  replies[#replies + 1] = reply
  offset = next_offset
end
if offset > #input then return replies end
`;
