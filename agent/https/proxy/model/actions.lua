-- SPDX-License-Identifier: Apache-2.0
-- The actions that HAProxy's rules cannot express. An ordinary request runs none of them.
-- Those for a route's options set a variable as their last step, and haproxy.cfg refuses the request if
-- that is missing.

local VERIFIER_TIMEOUT_S = 10
local RELAY_TIMEOUT_S = 1
local WAIT_STEP_MS = 100

local values = Map.new("values", Map._str)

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
core.register_action("wait_for_task", { "http-req" }, function(txn)
    local target = txn:get_var("txn.target")

    while txn.f:date() < (tonumber(values:lookup(target)) or 0) do
        core.msleep(WAIT_STEP_MS)
    end
end)
