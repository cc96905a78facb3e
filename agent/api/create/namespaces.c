/* SPDX-License-Identifier: Apache-2.0
 * namespaces.c - decodes the namespace modes (private, host or container:NAME) and refuses options
 * that conflict with them. Source: moby runconfig/hostconfig_unix.go. */
#include <string.h>

#include "agent/api/create/priv.h"
#include "agent/container/spec/spec.h"
#include "common/json/member.h"
#include "common/json/table.h"
#include "proto/pb.h"

typedef Swarm__V1__StandaloneOptions O;

const char *create_other(const char *mode)
{
    return mode != NULL && strncmp(mode, "container:", 10) == 0 ? mode + 10 : NULL;
}

static bool is(const json_t *v, const char *mode)
{
    return json_is_string(v) && strcmp(json_string_value(v), mode) == 0;
}

/* @other: receives the container of "container:NAME"; NULL if this namespace cannot be shared.
 *         @what: the start of Docker's error message. */
static int check_mode(const json_t *v, char **other, const char *what, struct sw_err *err)
{
    const char *mode = json_string_value(v);
    const char *container = other != NULL ? create_other(mode) : NULL;

    if (mode == NULL)
        return codec_type_error(v, NULL, "string", err);
    if (mode[0] == '\0' || is(v, "host") || is(v, "private"))
        return 0;
    if (container == NULL || container[0] == '\0')
        return sw_err_set(err, SW_E_INVALID, "%s mode: %s", what, mode);
    pb_set_string(other, container);
    return 0;
}

static int read_pid(void *msg, const json_t *v, struct sw_err *err)
{
    O *o = msg;

    o->host_pid = is(v, "host");
    return check_mode(v, &o->pid_of, "invalid PID", err);
}

static int read_ipc(void *msg, const json_t *v, struct sw_err *err)
{
    O *o = msg;

    o->host_ipc = is(v, "host");
    o->ipc_shareable = is(v, "shareable");
    o->no_shm = is(v, "none");
    return o->ipc_shareable || o->no_shm ? 0 : check_mode(v, &o->ipc_of, "invalid IPC", err);
}

static int read_uts(void *msg, const json_t *v, struct sw_err *err)
{
    O *o = msg;

    o->host_uts = is(v, "host");
    return check_mode(v, NULL, "invalid UTS", err);
}

static int read_cgroup(void *msg, const json_t *v, struct sw_err *err)
{
    O *o = msg;

    o->host_cgroup = is(v, "host");
    return check_mode(v, NULL, "invalid cgroup namespace", err);
}

static int read_user(void *msg, const json_t *v, struct sw_err *err)
{
    O *o = msg;

    o->host_user = is(v, "host");
    if (is(v, "private"))
        return sw_err_set(err, SW_E_INVALID,
                          "invalid USER mode: private (the label " SPEC_USERNS_LABEL
                          "=remap gives a user namespace)");
    return check_mode(v, NULL, "invalid USER", err);
}

static const struct codec_field fields[] = {
    F_CUSTOM("PidMode", read_pid, NULL),     F_CUSTOM("IpcMode", read_ipc, NULL),
    F_CUSTOM("UTSMode", read_uts, NULL),     F_CUSTOM("CgroupnsMode", read_cgroup, NULL),
    F_CUSTOM("UsernsMode", read_user, NULL),
};
static const struct codec codec =
    CODEC("HostConfig", swarm__v1__standalone_options__descriptor, fields);

/* ---- conflicting options ---- */

static bool has(const json_t *of, const char *key)
{
    const json_t *v = docker_json_get(of, key);

    return json_is_string(v) ? json_string_length(v) > 0
                             : json_array_size(v) + json_object_size(v) > 0;
}

static int check(const json_t *config, const json_t *host, struct sw_err *err)
{
    const char *mode = docker_json_str(host, "NetworkMode");
    const char *container = create_other(mode);
    bool other = container != NULL;
    bool node = mode != NULL && strcmp(mode, "host") == 0;
    const char *uts = docker_json_str(host, "UTSMode");
    const struct {
        bool violated;
        const char *message;
    } rules[] = {
        { container != NULL && container[0] == '\0',
          "Invalid network mode: invalid container format container:<name|id>" },
        { other && has(config, "Hostname"), "conflicting options: hostname and the network mode" },
        { other && has(host, "Links"),
          "conflicting options: container type network can't be used with links. This would result "
          "in undefined behavior" },
        { other && has(host, "Dns"), "conflicting options: dns and the network mode" },
        { other && has(host, "ExtraHosts"),
          "conflicting options: custom host-to-IP mapping and the network mode" },
        { (other || node) && has(config, "MacAddress"),
          "conflicting options: mac-address and the network mode" },
        { other && (has(host, "PortBindings") || docker_json_bool(host, "PublishAllPorts", false)),
          "conflicting options: port publishing and the container type network mode" },
        { other && has(config, "ExposedPorts"),
          "conflicting options: port exposing and the container type network mode" },
        { uts != NULL && strcmp(uts, "host") == 0 && has(config, "Hostname"),
          "conflicting options: hostname and the UTS mode" },
        { node && has(host, "Links"), "conflicting options: host type networking can't be used "
                                      "with links. This would result in "
                                      "undefined behavior" },
    };

    for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]); i++)
        if (rules[i].violated)
            return sw_err_set(err, SW_E_INVALID, "%s", rules[i].message);
    return 0;
}

int create_namespaces(O *o, const json_t *config, const json_t *host, struct sw_err *err)
{
    int r = codec_read(&codec, o, host, err);

    return r == 0 ? check(config, host, err) : r;
}
