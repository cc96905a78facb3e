/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/create/codec.h"

#include <stdlib.h>
#include <string.h>

#include "agent/api/create/priv.h"
#include "agent/container/spec/spec.h"
#include "agent/sandbox/core/caps.h"
#include "common/base/alloc.h"
#include "common/base/ip.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/json/container.h"
#include "common/json/member.h"
#include "common/json/table.h"
#include "common/rules/limit.h"
#include "common/rules/signal_name.h"
#include "proto/pb.h"

typedef Swarm__V1__ContainerSpec C;
typedef Swarm__V1__StandaloneOptions O;

/* ---- Config ---------------------------------------------------------------------------------- */

/* A single string is accepted as a list of one, as by Docker's StrSlice. */
static int read_str_slice(size_t *n, char ***list, const json_t *v, struct sw_err *err)
{
    if (json_is_string(v)) {
        pb_add(n, list, sw_strdup(json_string_value(v)));
        return 0;
    }
    if (!json_is_array(v))
        return codec_type_error(v, NULL, "strslice.StrSlice", err);
    for (size_t i = 0; i < json_array_size(v); i++) {
        const json_t *word = json_array_get(v, i);

        if (!json_is_string(word))
            return codec_type_error(word, NULL, "string", err);
        pb_add(n, list, sw_strdup(json_string_value(word)));
    }
    return 0;
}

static int read_cmd(void *msg, const json_t *v, struct sw_err *err)
{
    C *c = msg;

    return read_str_slice(&c->n_args, &c->args, v, err);
}

static int read_entrypoint(void *msg, const json_t *v, struct sw_err *err)
{
    C *c = msg;

    return read_str_slice(&c->n_command, &c->command, v, err);
}

static int read_stop_timeout(void *msg, const json_t *v, struct sw_err *err)
{
    json_int_t seconds = json_integer_value(v);
    C *c = msg;

    if (!json_is_integer(v))
        return codec_type_error(v, "StopTimeout", "int", err);
    c->stop_grace_ns = pb_new(&swarm__v1__optional_int64__descriptor);
    c->stop_grace_ns->value = seconds < 0 || seconds > INT64_MAX / SW_NS_PER_S
                                  ? INT64_MAX /* no timeout */
                                  : seconds * SW_NS_PER_S;
    return 0;
}

static const struct codec_field config_fields[] = {
    F(C, hostname, "Hostname", CODEC_STRING),
    F(C, user, "User", CODEC_STRING),
    F(C, tty, "Tty", CODEC_BOOL),
    F(C, open_stdin, "OpenStdin", CODEC_BOOL),
    F_LIST(C, env, "Env", CODEC_STRINGS),
    F_CUSTOM("Cmd", read_cmd, NULL),
    F_CUSTOM("Entrypoint", read_entrypoint, NULL),
    F_MSG(C, health, "Healthcheck", codec_health),
    F(C, image, "Image", CODEC_STRING),
    F(C, dir, "WorkingDir", CODEC_STRING),
    F_LIST(C, labels, "Labels", CODEC_LABELS),
    F(C, stop_signal, "StopSignal", CODEC_STRING),
    F_CUSTOM("StopTimeout", read_stop_timeout, NULL),
    F_REFUSED("ArgsEscaped"),
    F_REFUSED("OnBuild"),
    F_REFUSED("Shell"),
};
static const struct codec codec_config =
    CODEC("Config", swarm__v1__container_spec__descriptor, config_fields);

static const struct codec_field config_option_fields[] = {
    F(O, domainname, "Domainname", CODEC_STRING),
    F(O, stdin_once, "StdinOnce", CODEC_BOOL),
};
static const struct codec codec_config_options =
    CODEC("Config", swarm__v1__standalone_options__descriptor, config_option_fields);

/* ---- HostConfig: fields shared with services ---- */

/* An entry is "web:10.0.0.9" or "web:host-gateway". agent/net replaces host-gateway with this
 * node's address. */
static int read_hosts(void *msg, const json_t *v, struct sw_err *err)
{
    C *c = msg;
    const json_t *e;
    size_t i;

    json_array_foreach((json_t *)(uintptr_t)v, i, e)
    {
        const char *text = json_is_string(e) ? json_string_value(e) : "";
        size_t n = strcspn(text, ":=");
        struct sw_ip ip;

        if (!json_is_string(e))
            return codec_type_error(e, NULL, "string", err);
        if (n == 0 || text[n] == '\0')
            return sw_err_set(err, SW_E_INVALID, "bad format for add-host: \"%s\"", text);
        if (strcmp(text + n + 1, "host-gateway") != 0 && !sw_ip_parse(text + n + 1, &ip))
            return sw_err_set(err, SW_E_INVALID, "invalid IP address in add-host: \"%s\"",
                              text + n + 1);
        pb_add(&c->n_hosts, &c->hosts, sw_asprintf("%s %.*s", text + n + 1, (int)n, text));
    }
    return 0;
}

static const struct codec_field host_fields[] = {
    F_MSGS(C, mounts, "Mounts", codec_mount),
    F_LIST(C, cap_add, "CapAdd", CODEC_STRINGS),
    F_LIST(C, cap_drop, "CapDrop", CODEC_STRINGS),
    F_LIST(C, groups, "GroupAdd", CODEC_STRINGS),
    F_CUSTOM("ExtraHosts", read_hosts, NULL),
    F_CUSTOM("SecurityOpt", create_security, NULL),
    F(C, read_only, "ReadonlyRootfs", CODEC_BOOL),
    F_LIST(C, sysctls, "Sysctls", CODEC_LABELS),
    F_MSGS(C, ulimits, "Ulimits", codec_ulimit),
    F(C, init, "Init", CODEC_OPT_BOOL),
    F(C, oom_score_adj, "OomScoreAdj", CODEC_OPT_I64),
};
static const struct codec codec_host =
    CODEC("HostConfig", swarm__v1__container_spec__descriptor, host_fields);

static const struct codec_field dns_fields[] = {
    F_LIST(Swarm__V1__DnsConfig, nameservers, "Dns", CODEC_STRINGS),
    F_LIST(Swarm__V1__DnsConfig, search, "DnsSearch", CODEC_STRINGS),
    F_LIST(Swarm__V1__DnsConfig, options, "DnsOptions", CODEC_STRINGS),
};
static const struct codec codec_dns =
    CODEC("HostConfig", swarm__v1__dns_config__descriptor, dns_fields);

static const struct codec_field log_fields[] = {
    F(Swarm__V1__LogDriver, name, "Type", CODEC_STRING),
    F_LIST(Swarm__V1__LogDriver, options, "Config", CODEC_LABELS),
};
static const struct codec codec_log =
    CODEC("LogConfig", swarm__v1__log_driver__descriptor, log_fields);

/* ---- HostConfig: fields of standalone containers only ---- */

static int read_size(void *msg, const json_t *v, struct sw_err *err)
{
    O *o = msg;

    if (!json_is_array(v))
        return codec_type_error(v, "ConsoleSize", "[2]uint", err);
    o->tty_rows = (uint32_t)json_integer_value(json_array_get(v, 0));
    o->tty_cols = (uint32_t)json_integer_value(json_array_get(v, 1));
    return 0;
}

static int read_paths(size_t *n, char ***list, const char *member, const json_t *v,
                      struct sw_err *err)
{
    if (json_array_size(v) > SW_MOUNTS_MAX)
        return sw_err_set(err, SW_E_INVALID, "%s has more than %d paths", member, SW_MOUNTS_MAX);
    if (read_str_slice(n, list, v, err) < 0)
        return err->code;
    for (size_t i = 0; i < *n; i++) {
        const char *path = (*list)[i];

        if (path[0] != '/' || path[strspn(path, "/.")] == '\0')
            return sw_err_set(err, SW_E_INVALID,
                              "invalid %s: \"%s\" is not an absolute path below /", member, path);
    }
    return 0;
}

/* An empty list also replaces the default. --security-opt systempaths=unconfined sends two. */
static int read_masked_paths(void *msg, const json_t *v, struct sw_err *err)
{
    O *o = msg;

    o->has_masked_paths = true;
    return read_paths(&o->n_masked_paths, &o->masked_paths, "MaskedPaths", v, err);
}

static int read_readonly_paths(void *msg, const json_t *v, struct sw_err *err)
{
    O *o = msg;

    o->has_readonly_paths = true;
    return read_paths(&o->n_readonly_paths, &o->readonly_paths, "ReadonlyPaths", v, err);
}

static int read_shm(void *msg, const json_t *v, struct sw_err *err)
{
    if (!json_is_integer(v))
        return codec_type_error(v, NULL, "int64", err);
    if (json_integer_value(v) < 0)
        return sw_err_set(err, SW_E_INVALID, "SHM size can not be less than 0");
    ((O *)msg)->shm_bytes = json_integer_value(v);
    return 0;
}

static int read_isolation(void *msg, const json_t *v, struct sw_err *err)
{
    const char *text = json_string_value(v);

    (void)msg;
    if (text == NULL)
        return codec_type_error(v, NULL, "container.Isolation", err);
    return text[0] == '\0' || strcmp(text, "default") == 0
               ? 0
               : sw_err_set(err, SW_E_INVALID,
                            "invalid isolation: \"%s\" - linux only supports 'default'", text);
}

static int read_runtime(void *msg, const json_t *v, struct sw_err *err)
{
    const char *text = json_string_value(v);

    (void)msg;
    if (text == NULL)
        return codec_type_error(v, NULL, "string", err);
    return text[0] == '\0' || strcmp(text, "runc") == 0 || strcmp(text, "swarm-shim") == 0
               ? 0
               : sw_err_set(err, SW_E_INVALID, "unknown or invalid runtime name: %s", text);
}

static int read_storage(void *msg, const json_t *v, struct sw_err *err)
{
    const char *key;
    const json_t *ignored;

    (void)msg;
    if (!json_is_object(v))
        return codec_type_error(v, NULL, "map[string]string", err);
    json_object_foreach((json_t *)(uintptr_t)v, key, ignored)
    {
        return strcmp(key, "size") == 0
                   ? sw_err_set(
                         err, SW_E_UNSUPPORTED,
                         "--storage-opt is supported only for overlay over xfs with 'pquota' "
                         "mount option")
                   : sw_err_set(err, SW_E_INVALID, "Unknown option %s of --storage-opt", key);
    }
    return 0;
}

/* Annotations are meant for other runtimes. Here they are only validated and shown by inspect. */
static int read_annotations(void *msg, const json_t *v, struct sw_err *err)
{
    const char *key;
    const json_t *text;

    (void)msg;
    if (!json_is_object(v))
        return codec_type_error(v, NULL, "map[string]string", err);
    json_object_foreach((json_t *)(uintptr_t)v, key, text)
    {
        if (!json_is_string(text))
            return codec_type_error(text, NULL, "string", err);
        if (key[0] == '\0')
            return sw_err_set(err, SW_E_INVALID,
                              "invalid Annotations: the empty string is not permitted as an "
                              "annotation key");
    }
    return 0;
}

static const struct codec_field option_fields[] = {
    F(O, auto_remove, "AutoRemove", CODEC_BOOL),
    F(O, privileged, "Privileged", CODEC_BOOL),
    F_CUSTOM("ConsoleSize", read_size, NULL),
    F_CUSTOM("MaskedPaths", read_masked_paths, NULL),
    F_CUSTOM("ReadonlyPaths", read_readonly_paths, NULL),
    F_CUSTOM("ShmSize", read_shm, NULL),
    F_CUSTOM("Isolation", read_isolation, NULL),
    F_CUSTOM("Runtime", read_runtime, NULL),
    F_CUSTOM("StorageOpt", read_storage, NULL),
    F(O, volume_driver, "VolumeDriver", CODEC_STRING),
    F_CUSTOM("Annotations", read_annotations, NULL),
    F_REFUSED("Cgroup"),
};
static const struct codec codec_options =
    CODEC("HostConfig", swarm__v1__standalone_options__descriptor, option_fields);

/* ---- HostConfig: devices and their block I/O limits ------------------------------------------ */

static const struct codec_field device_fields[] = {
    F(Swarm__V1__ContainerDevice, source, "PathOnHost", CODEC_STRING),
    F(Swarm__V1__ContainerDevice, target, "PathInContainer", CODEC_STRING),
    F(Swarm__V1__ContainerDevice, permissions, "CgroupPermissions", CODEC_STRING),
};
static const struct codec codec_device =
    CODEC("DeviceMapping", swarm__v1__container_device__descriptor, device_fields);

static const struct codec_field weight_fields[] = {
    F(Swarm__V1__ContainerBlockLimit, device, "Path", CODEC_STRING),
    F(Swarm__V1__ContainerBlockLimit, value, "Weight", CODEC_U64),
};
static const struct codec codec_weight =
    CODEC("WeightDevice", swarm__v1__container_block_limit__descriptor, weight_fields);

static const struct codec_field rate_fields[] = {
    F(Swarm__V1__ContainerBlockLimit, device, "Path", CODEC_STRING),
    F(Swarm__V1__ContainerBlockLimit, value, "Rate", CODEC_U64),
};
static const struct codec codec_rate =
    CODEC("ThrottleDevice", swarm__v1__container_block_limit__descriptor, rate_fields);

static int read_block(O *o, Swarm__V1__ContainerBlockLimit__What what, const json_t *v,
                      struct sw_err *err)
{
    bool weight = what == SWARM__V1__CONTAINER_BLOCK_LIMIT__WHAT__WEIGHT;

    if (!json_is_array(v))
        return codec_type_error(v, NULL, weight ? "[]*WeightDevice" : "[]*ThrottleDevice", err);
    for (size_t i = 0; i < json_array_size(v); i++) {
        Swarm__V1__ContainerBlockLimit *b = NULL;
        int r = codec_decode(weight ? &codec_weight : &codec_rate, json_array_get(v, i), &b, err);

        if (r < 0)
            return r;
        b->what = what;
        pb_add(&o->n_block_limits, &o->block_limits, b);
        if (weight && (b->value < 10 || b->value > 1000))
            return sw_err_set(err, SW_E_INVALID, "Range of blkio weight is from 10 to 1000");
    }
    return 0;
}

#define READ_BLOCK(name, WHAT)                                                                     \
    static int name(void *msg, const json_t *v, struct sw_err *err)                                \
    {                                                                                              \
        return read_block(msg, SWARM__V1__CONTAINER_BLOCK_LIMIT__WHAT__##WHAT, v, err);            \
    }
READ_BLOCK(read_weights, WEIGHT)
READ_BLOCK(read_read_bps, READ_BPS)
READ_BLOCK(read_write_bps, WRITE_BPS)
READ_BLOCK(read_read_iops, READ_IOPS)
READ_BLOCK(read_write_iops, WRITE_IOPS)

/* docker update cannot change these. */
static const struct codec_field resource_fields[] = {
    F_MSGS(O, devices, "Devices", codec_device),
    F_LIST(O, device_rules, "DeviceCgroupRules", CODEC_STRINGS),
    F_CUSTOM("BlkioWeightDevice", read_weights, NULL),
    F_CUSTOM("BlkioDeviceReadBps", read_read_bps, NULL),
    F_CUSTOM("BlkioDeviceWriteBps", read_write_bps, NULL),
    F_CUSTOM("BlkioDeviceReadIOps", read_read_iops, NULL),
    F_CUSTOM("BlkioDeviceWriteIOps", read_write_iops, NULL),
};
static const struct codec codec_resources =
    CODEC("Resources", swarm__v1__standalone_options__descriptor, resource_fields);

/* ---- restart policy -------------------------------------------------------------------------- */

static int read_restart(Swarm__V1__ContainerRestart *r, const json_t *v, struct sw_err *err)
{
    static const char *const names[] = { "no", "on-failure", "always", "unless-stopped" };
    const char *name = docker_json_str(v, "Name");
    int64_t max = docker_json_int(v, "MaximumRetryCount", 0);

    if (docker_json_check(v, "Name", JSON_STRING, "RestartPolicy.Name", err) < 0 ||
        docker_json_check(v, "MaximumRetryCount", JSON_INTEGER, "RestartPolicy.MaximumRetryCount",
                          err) < 0)
        return err->code;
    if (name == NULL || name[0] == '\0')
        return 0;
    for (unsigned i = 0; i < SW_ARRAY_LEN(names); i++) {
        if (strcmp(names[i], name) != 0)
            continue;
        if (max < 0)
            return sw_err_set(err, SW_E_INVALID, "maximum retry count cannot be negative");
        if (max > 0 && i != SWARM__V1__CONTAINER_RESTART__WHEN__ON_FAILURE)
            return sw_err_set(err, SW_E_INVALID,
                              "maximum retry count cannot be used with restart policy '%s'", name);
        r->when = (Swarm__V1__ContainerRestart__When)i;
        r->max_attempts = (uint32_t)max;
        return 0;
    }
    return sw_err_set(err, SW_E_INVALID, "invalid restart policy '%s'", name);
}

static int check_auto_remove(const Swarm__V1__ContainerConfig *s, struct sw_err *err)
{
    return s->options->auto_remove && s->restart->when != SWARM__V1__CONTAINER_RESTART__WHEN__NEVER
               ? sw_err_set(err, SW_E_INVALID,
                            "can't create 'AutoRemove' container with restart policy")
               : 0;
}

/* ---- the whole request ---- */

static Swarm__V1__ContainerConfig *empty(void)
{
    Swarm__V1__ContainerConfig *s = pb_new(&swarm__v1__container_config__descriptor);

    s->container = pb_new(&swarm__v1__container_spec__descriptor);
    s->options = pb_new(&swarm__v1__standalone_options__descriptor);
    s->restart = pb_new(&swarm__v1__container_restart__descriptor);
    s->log_driver = pb_new(&swarm__v1__log_driver__descriptor);
    s->resources = pb_new(&swarm__v1__resource_requirements__descriptor);
    s->resources->limits = pb_new(&swarm__v1__resources__descriptor);
    s->resources->reservations = pb_new(&swarm__v1__resources__descriptor);
    return s;
}

/* Both [] and [""] (--entrypoint "") drop the image's entrypoint, so the arguments are the whole
 * command. Only [] falls back on the image's Cmd. Source: moby daemon/commit.go, merge(). */
static int drop_empty_entrypoint(Swarm__V1__ContainerConfig *s, const json_t *body,
                                 struct sw_err *err)
{
    C *c = s->container;
    bool blank = c->n_command == 1 && c->command[0][0] == '\0';

    if (docker_json_get(body, "Entrypoint") == NULL || (c->n_command > 0 && !blank))
        return 0;
    if (blank && c->n_args == 0)
        return sw_err_set(err, SW_E_INVALID, "no command specified");
    s->options->no_entrypoint = true;
    if (blank)
        sw_free(c->command[0]);
    sw_free(c->command);
    c->command = c->args;
    c->n_command = c->n_args;
    c->args = NULL;
    c->n_args = 0;
    return 0;
}

static int read_config(Swarm__V1__ContainerConfig *s, const json_t *body, struct sw_err *err)
{
    int r = codec_read(&codec_config, s->container, body, err);

    if (r == 0)
        r = codec_read(&codec_config_options, s->options, body, err);
    if (r == 0)
        r = drop_empty_entrypoint(s, body, err);
    if (r == 0 && s->container->image[0] == '\0')
        r = sw_err_set(err, SW_E_INVALID, "no image specified");
    return r;
}

/* Checks the types of the fields that the codec tables do not check. */
static int check_types(const json_t *host, struct sw_err *err)
{
    static const struct {
        const char *name;
        json_type type;
    } members[] = {
        { "RestartPolicy", JSON_OBJECT }, { "PortBindings", JSON_OBJECT },
        { "NetworkMode", JSON_STRING },   { "PublishAllPorts", JSON_TRUE },
        { "ExtraHosts", JSON_ARRAY },     { "SecurityOpt", JSON_ARRAY },
        { "Links", JSON_ARRAY },          { "MemorySwap", JSON_INTEGER },
        { "MaskedPaths", JSON_ARRAY },    { "ReadonlyPaths", JSON_ARRAY },
    };
    int r = 0;

    for (size_t i = 0; r == 0 && i < SW_ARRAY_LEN(members); i++)
        r = docker_json_check(host, members[i].name, members[i].type, members[i].name, err);
    return r;
}

static int read_host(Swarm__V1__ContainerConfig *s, const json_t *config, const json_t *host,
                     struct sw_err *err)
{
    const json_t *log = docker_json_get(host, "LogConfig");
    C *c = s->container;
    int r = check_types(host, err);

    if (r == 0)
        r = codec_read(&codec_host, c, host, err);

    c->dns = pb_new(&swarm__v1__dns_config__descriptor);
    if (r == 0)
        r = codec_read(&codec_dns, c->dns, host, err);
    if (r == 0 && log != NULL)
        r = codec_read(&codec_log, s->log_driver, log, err);
    if (r == 0)
        r = codec_read(&codec_options, s->options, host, err);
    s->options->unmasked = s->options->has_masked_paths && s->options->has_readonly_paths &&
                           s->options->n_masked_paths + s->options->n_readonly_paths == 0;
    if (r == 0)
        r = create_namespaces(s->options, config, host, err);
    if (r == 0)
        r = codec_read(&codec_resources, s->options, host, err);
    if (r == 0)
        r = create_limits(s, host, err);
    return r == 0 ? read_restart(s->restart, docker_json_get(host, "RestartPolicy"), err) : r;
}

/* Stores the JSON of the request so that inspect can show it. */
static void store_json(ProtobufCBinaryData *out, const json_t *o)
{
    char *text = json_dumps(o, JSON_COMPACT);

    if (text != NULL) /* otherwise @o is not an object */
        pb_set_bytes(out, text, strlen(text));
    free(text); /* jansson's */
}

static void store_request(Swarm__V1__ContainerConfig *s, const json_t *body, const json_t *host)
{
    json_auto_t *config = json_copy((json_t *)(uintptr_t)body);

    (void)json_object_del(config, "HostConfig");
    (void)json_object_del(config, "NetworkingConfig");
    store_json(&s->options->config, config);
    store_json(&s->options->host_config, host);
}

/* ---- validation, with Docker's messages ---- */

static int check_capabilities(char *const *names, size_t n, const char *member, struct sw_err *err)
{
    for (size_t i = 0; i < n; i++) {
        const char *const one[] = { names[i], NULL };
        struct sw_err unknown;
        uint64_t ignored;

        if (caps_compute(one, NULL, &ignored, &unknown) < 0)
            return sw_err_set(err, SW_E_INVALID, "invalid %s: unknown capability: \"%s%s\"", member,
                              strncmp(names[i], "CAP_", 4) == 0 ? "" : "CAP_", names[i]);
    }
    return 0;
}

static int check_health(const Swarm__V1__HealthConfig *h, struct sw_err *err)
{
    const struct {
        int64_t ns;
        const char *name;
    } times[] = { { h->interval_ns, "Interval" },
                  { h->timeout_ns, "Timeout" },
                  { h->start_period_ns, "StartPeriod" },
                  { h->start_interval_ns, "StartInterval" } };

    for (size_t i = 0; i < SW_ARRAY_LEN(times); i++)
        if (times[i].ns != 0 && times[i].ns < SW_NS_PER_MS)
            return sw_err_set(err, SW_E_INVALID, "%s in Healthcheck cannot be less than 1ms",
                              times[i].name);
    return h->retries < 0
               ? sw_err_set(err, SW_E_INVALID, "Retries in Healthcheck cannot be negative")
               : 0;
}

static int check(const C *c, struct sw_err *err)
{
    int r = check_capabilities(c->cap_add, c->n_cap_add, "CapAdd", err);

    if (r == 0)
        r = check_capabilities(c->cap_drop, c->n_cap_drop, "CapDrop", err);
    if (r == 0 && c->health != NULL)
        r = check_health(c->health, err);
    if (r < 0)
        return r;
    if (c->stop_signal[0] != '\0' && sw_signal(c->stop_signal) == 0)
        return sw_err_set(err, SW_E_INVALID, "Invalid signal: %s", c->stop_signal);
    if (c->dir[0] != '\0' && c->dir[0] != '/')
        return sw_err_set(err, SW_E_INVALID,
                          "the working directory '%s' is invalid, it needs to be an absolute path",
                          c->dir);
    if (c->oom_score_adj != NULL &&
        (c->oom_score_adj->value < -1000 || c->oom_score_adj->value > 1000))
        return sw_err_set(err, SW_E_INVALID,
                          "Invalid value %lld, range for oom score adj is [-1000, 1000]",
                          (long long)c->oom_score_adj->value);
    for (size_t i = 0; i < c->n_env; i++)
        if (c->env[i][0] == '=' || c->env[i][0] == '\0')
            return sw_err_set(err, SW_E_INVALID, "invalid environment variable: %s", c->env[i]);
    return 0;
}

int create_decode(Swarm__V1__ContainerConfig **out, const json_t *body,
                  const struct image_config *image, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ContainerConfig *s = empty();
    json_auto_t *nothing = json_object();
    const json_t *host = docker_json_get(body, "HostConfig");
    int r = read_config(s, body, err);

    if (host == NULL)
        host = nothing;
    if (r == 0)
        r = read_host(s, body, host, err);
    if (r == 0)
        r = create_mounts(s->container, body, host, err);
    if (r == 0)
        r = create_network(s, body, image, err);
    if (r == 0)
        r = check(s->container, err);
    if (r == 0)
        r = check_auto_remove(s, err);
    if (r < 0)
        return r;
    store_request(s, body, host);
    s->ports_at_start = true;
    *out = sw_steal(s);
    return 0;
}

/* ---- docker update ---- */

/* Whether the client left the member at Go's zero value, which changes nothing. */
static bool is_unset(const json_t *v)
{
    if (json_is_object(v)) /* RestartPolicy */
        return json_string_length(docker_json_get(v, "Name")) == 0;
    return !json_is_true(v) && json_integer_value(v) == 0 && json_string_length(v) == 0 &&
           json_array_size(v) == 0;
}

/* Copies the members of an update into the stored HostConfig, which inspect shows. */
static int merge_update(json_t *host, const json_t *body, struct sw_err *err)
{
    static const char *const changeable[] = {
        "BlkioWeight",      "CgroupParent", "CpuPeriod",      "CpuQuota",          "CpuShares",
        "CpusetCpus",       "CpusetMems",   "Memory",         "MemoryReservation", "MemorySwap",
        "MemorySwappiness", "NanoCpus",     "OomKillDisable", "PidsLimit",         "RestartPolicy",
    };
    static const char *const fixed[] = {
        "BlkioDeviceReadBps",
        "BlkioDeviceReadIOps",
        "BlkioDeviceWriteBps",
        "BlkioDeviceWriteIOps",
        "BlkioWeightDevice",
        "DeviceCgroupRules",
        "DeviceRequests",
        "Devices",
        "Ulimits",
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(fixed); i++) {
        const json_t *v = docker_json_get(body, fixed[i]);

        if (!is_unset(v) && !json_equal(v, docker_json_get(host, fixed[i])))
            return sw_err_set(err, SW_E_UNSUPPORTED, "updating %s is not supported by swarmd",
                              fixed[i]);
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(changeable); i++) {
        json_t *v = docker_json_get(body, changeable[i]);
        bool zero_counts = v != NULL && (strcmp(changeable[i], "PidsLimit") == 0 ||
                                         strcmp(changeable[i], "MemorySwappiness") == 0);

        if (zero_counts || !is_unset(v))
            (void)json_object_set(host, changeable[i], v);
    }
    if (docker_json_int(body, "PidsLimit", 1) <= 0)
        (void)json_object_set_new(host, "PidsLimit", json_integer(0));
    return 0;
}

int update_decode(Swarm__V1__ContainerConfig *s, const json_t *body, struct sw_err *err)
{
    json_auto_t *host = json_loadb((const char *)s->options->host_config.data,
                                   s->options->host_config.len, 0, NULL);
    int r = create_limits(s, body, err);

    if (docker_json_int(body, "PidsLimit", 1) == 0) /* unlike the other limits, 0 removes it */
        s->resources->limits->pids = -1;
    if (r == 0)
        r = read_restart(s->restart, docker_json_get(body, "RestartPolicy"), err);
    if (r == 0)
        r = check_auto_remove(s, err);
    if (r == 0)
        r = merge_update(host, body, err);
    if (r == 0)
        store_json(&s->options->host_config, host);
    return r;
}
