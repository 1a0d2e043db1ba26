-- Sends requests for random keys, and prints the results as "name=value" lines. The requests are
-- built in advance, so that wrk takes as little CPU time from the servers as possible.
--
-- Arguments: the method, the path with %d for the key's index, the number of keys, and the body.
local requests = {}

function init(args)
  local method, path, keyCount, body = args[1], args[2], tonumber(args[3]), args[4]
  local headers = body and { ["Content-Type"] = "application/json" } or {}

  math.randomseed(os.time())
  for index = 1, keyCount do
    requests[index] = wrk.format(method, path:format(index - 1), headers, body)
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
