/**
 * The first part of the script takes, renews and releases keys that nobody waits for. It defines no function, because that would cost
 * more than its work. It stops at the first operation that needs more, before it writes anything for it. The rest of the script goes on
 * from there. Both parts must do the same for such keys.
 */
export const FAST_PATH_SOURCE = `
-- Lua needs more time to print a number than Redis to run a command. So the keys of a batch share these texts.
local now_text, floor_token, floor_text
while gap == '0' and at <= #text do
  -- acquire: owner, lease, turns; renew: held, lease; release: held, used, keep
  local name, who, number, third, _, after = string.match(text, OPERATION, at)
  local reply = '1'
  if name == 'renew' then
    if redis.pcall('MGET', KEYS[k])[1] ~= who or redis.pcall('PEXPIRE', KEYS[k], number) ~= 1 then break end
    k = k + 1
  elseif name == 'acquire' or name == 'release' and third == '0' then
    local lock, floor = KEYS[k], KEYS[k + 1]
    local found = redis.pcall('MGET', lock, floor)
    local last = tonumber(found[2] or 0)
    if found.err or not last or last < 0 then break end
    if name == 'acquire' then
      if found[1] then break end
      now_text = now_text or time[1] .. string.sub('00000' .. time[2], -6)
      local first = last < now_us and now_us or last + 1
      local value = (first == now_us and now_text or string.format('%.0f', first)) .. '.' .. third .. '.' .. who
      if not (redis.pcall('SET', lock, value, 'PX', number, 'NX') or {}).ok then break end
      last = first + third - 1
      reply = '1 ' .. value
    else
      if found[1] ~= who or redis.pcall('DEL', lock) ~= 1 then break end
      if last > now_us then
        local first, count = string.match(who, '^(%d+)%.(%d+)')
        last = number + 0 < count + 0 and first + number - 1
      else
        last = false
      end
    end
    if last then
      if last ~= floor_token then floor_token, floor_text = last, string.format('%.0f', last) end
      local ms = last - now_us <= 1000 and DAY_AND_A_MS or string.format('%.0f', DAY_MS + math.ceil((last - now_us) / 1000))
      local set = redis.pcall('SET', floor, floor_text, 'PX', ms)
      if set.err then reply = '- ' .. set.err end
    end
    k = k + 4
  else
    break
  end
  replies[#replies + 1] = reply
  at = after
end
if at > #text then return replies end
`;
