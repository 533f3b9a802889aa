-- The requests of the HTTP benchmarks, for wrk. Each thread talks to one server, as a round-robin balancer would spread them.
local threads = 0

function setup(thread)
  local ports = {}
  for port in os.getenv("PORTS"):gmatch("%d+") do ports[#ports + 1] = port end
  threads = threads + 1
  thread.addr = wrk.lookup("127.0.0.1", ports[(threads - 1) % #ports + 1])[1]
  thread:set("id", threads)
end

local mode, run, metaStart = os.getenv("MODE"), os.getenv("RUN"), os.getenv("META_START")
local users, roomSize = tonumber(os.getenv("USERS")), tonumber(os.getenv("ROOM_SIZE"))
local headers = { ["Content-Type"] = "application/json", ["Authorization"] = os.getenv("AUTHORIZATION") }
local count = 0

local function room(prefix, user) return "/api/topics/" .. prefix .. ":" .. math.floor(user / roomSize) .. "/presences" end

local function put(prefix, user, level)
  return wrk.format("PUT", room(prefix, user) .. "/user" .. user .. "?lease=1h", headers, metaStart .. level .. "}")
end

function init() math.randomseed(run * 100 + id) end

function request()
  count = count + 1
  local user = math.random(0, users - 1)
  if mode == "ListRoom" then return wrk.format("GET", room("room", user), headers) end
  if mode == "ListHall" then return wrk.format("GET", "/api/topics/hall/presences", headers) end
  if mode == "Renew" then return put("room", user, 1) end
  if mode == "Update" then return put("moving", user, run .. count) end

  -- Churn: each visitor signs in, and signs out 2,000 requests later.
  local prefix, visitor = "visit" .. run .. "-" .. id, math.floor(count / 2)
  if count % 2 == 0 or visitor <= 1000 then return put(prefix, visitor, 1) end
  return wrk.format("DELETE", room(prefix, visitor - 1000) .. "/user" .. (visitor - 1000), headers)
end

function done(summary)
  local errors = summary.errors
  print(summary.requests .. " " .. errors.connect + errors.read + errors.write + errors.status + errors.timeout)
end
