-- Sends requests for random keys, and prints the results as "name=value" lines. The requests are
-- built in advance, so that wrk takes as little CPU time from the servers as possible.
--
-- Arguments: the number of keys, and then for each kind of request its method, its path with %d for
-- the key's index, and its body, which may be empty.
local requests = {}

function init(args)
  math.randomseed(os.time())
  for first = 2, #args, 3 do
    local method, path = args[first], args[first + 1]
    local body = args[first + 2] ~= "" and args[first + 2] or nil
    local headers = body and { ["Content-Type"] = "application/json" } or {}

    for index = 0, tonumber(args[1]) - 1 do
      table.insert(requests, wrk.format(method, path:format(index), headers, body))
    end
  end
end

function request()
  return requests[math.random(#requests)]
end

function done(summary, latency)
  local errors = summary.errors

  print("requests=" .. summary.requests)
  print("micros=" .. summary.duration)
  print("p50=" .. latency:percentile(50))
  print("p99=" .. latency:percentile(99))
  print("errors=" .. errors.connect + errors.read + errors.write + errors.status + errors.timeout)
end
