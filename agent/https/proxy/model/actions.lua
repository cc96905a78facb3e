-- SPDX-License-Identifier: Apache-2.0
-- The actions that HAProxy's rules cannot express. An ordinary request runs none of them.
-- Those for a route's options set a variable as their last step, and haproxy.cfg refuses the request if
-- that is missing.

local VERIFIER_TIMEOUT_S = 10
local RELAY_TIMEOUT_S = 1
local WAIT_STEP_MS = 100
local HANDOVER_STEPS = 5

local values = Map.new("values", Map._str)
local routes = Map.new("routes", Map._beg)

-- CGI treats "_" in a name like "-", and some servers do so with every other special character.
local function folded(name)
    return (name:gsub("%W", "-"))
end

-- Each line of the text is "name:value". An empty value only removes the header.
-- Returns false if the message has no room for a header.
local function set_headers(http, side, text)
    local get, delete, add = http[side .. "_get_headers"], http[side .. "_del_header"], http[side .. "_add_header"]
    local replaced, added = {}, {}

    for name, value in text:gmatch("([^:\n]+):([^\n]*)\n") do
        replaced[folded(name)] = true
        if value ~= "" then
            added[#added + 1] = { name = name, value = value }
        end
    end
    for name in pairs(get(http)) do
        if replaced[folded(name)] then
            delete(http, name)
        end
    end
    for _, header in ipairs(added) do
        add(http, header.name, header.value)
    end
    local present = get(http)
    for _, header in ipairs(added) do
        if not present[header.name] then
            return false
        end
    end
    return true
end

core.register_action("set_request_headers", { "http-req" }, function(txn)
    if set_headers(txn.http, "req", txn:get_var("req.headers")) then
        txn:set_var("req.edited", 1)
    end
end)

core.register_action("set_response_headers", { "http-res" }, function(txn)
    if set_headers(txn.http, "res", txn:get_var("txn.headers")) then
        txn:set_var("res.edited", 1)
    end
end)

-- Asks swarm-htpasswd, which answers "valid", "invalid" or "busy".
core.register_action("verify_password", { "http-req" }, function(txn, path)
    local socket = core.tcp()
    local question = table.concat({ txn:get_var("txn.client"), txn:get_var("req.hash"), txn:get_var("req.credentials") }, " ")

    socket:settimeout(VERIFIER_TIMEOUT_S)
    local verdict = socket:connect("unix@" .. path) and socket:send(question .. "\n") and socket:receive("*l")
    socket:close()
    if verdict then
        txn:set_var("req.verdict", verdict)
    end
end, 1)

-- No sample fetch tells whether the grace period of a stopping process is over.
core.register_action("check_relay", { "http-req" }, function(txn)
    local socket = core.tcp()

    socket:settimeout(RELAY_TIMEOUT_S)
    if not socket:connect("abns@relay") then
        txn:set_var("req.relay_closed", 1)
    end
    socket:close()
end)

-- swarmd removes the target's entry when a task serves. Its value is the time at which the wait ends anyway.
local function must_wait(txn, target)
    return target ~= nil and txn.f:date() < (tonumber(values:lookup(target)) or 0)
end

-- As in haproxy.cfg.
local function find_route(txn)
    local host, path = txn:get_var("txn.host"), txn:get_var("txn.path") .. "/"

    return routes:lookup(host .. path) or routes:lookup(host:gsub("^[^.]+", "*") .. path) or routes:lookup("*" .. path)
end

local function target_of(route)
    return route and route:match("^[^:]*:[^:]*:([^:]*)")
end

-- In a rename, the old service's route is removed, the new one's is added, and its target gets an entry, one after the
-- other. So a request that has lost its target goes on only when that has had time to happen.
core.register_action("wait_for_route", { "http-req" }, function(txn)
    local route = txn:get_var("txn.route")
    local steps = 0

    -- Such a request is only redirected to HTTPS, unless it comes from a trusted proxy.
    if txn.sf:ssl_fc() ~= "1" and not route:match("^[^:]*:[^:]*p") then
        return
    end
    while steps > 0 or must_wait(txn, target_of(route)) do
        local target = target_of(route)

        core.msleep(WAIT_STEP_MS)
        route = find_route(txn)
        steps = target_of(route) ~= target and HANDOVER_STEPS or steps - 1
    end
    if route then
        txn:set_var("txn.route", route)
    else
        txn:unset_var("txn.route")
    end
end)

core.register_action("wait_for_task", { "http-req" }, function(txn)
    while must_wait(txn, txn:get_var("txn.target")) do
        core.msleep(WAIT_STEP_MS)
    end
end)
