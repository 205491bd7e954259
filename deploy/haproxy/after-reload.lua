-- After a reload, HAProxy's old process keeps its sessions but checks no servers, so it would never close those of a
-- server that hangs. This task continues the checks there. `hard-stop-after` would also cut the healthy sessions, and
-- their clients would repeat writes that were applied.

-- The admin ports of the backends that have `on-marked-down shutdown-sessions`.
local CHECK_PORTS = {hosts = 9000, ["coordinator-dynamodb"] = 9000, dynamodb = 9200, redis = 9200}
-- These three repeat the section `defaults`.
local REQUEST = "GET /readyz/data?stopping=404 HTTP/1.0\r\n\r\n"
local TIMEOUT_S = 2
local FAILURES_MAX = 3

local function passes_check(host, port)
  local socket = core.tcp()
  socket:settimeout(TIMEOUT_S)
  local line = socket:connect(host, port) and socket:send(REQUEST) and socket:receive("*l")
  socket:close()
  local status = line and line:match("^HTTP/%S+ (%d+)")
  return status == "200" or status == "404"
end

local function watch(server, port)
  local host = server:get_addr():match("^(.*):%d+$")
  local failures = 0
  while server:get_stats().scur > 0 do
    failures = passes_check(host, port) and 0 or failures + 1
    if failures >= FAILURES_MAX then server:shut_sess() end
    core.msleep(failures == 0 and 1000 or 250)
  end
end

core.register_task(function()
  while core.get_info().Stopping == 0 do core.sleep(1) end
  for name, port in pairs(CHECK_PORTS) do
    for _, server in pairs(core.backends[name] and core.backends[name].servers or {}) do
      core.register_task(function() watch(server, port) end)
    end
  end
end)
