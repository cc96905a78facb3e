/* SPDX-License-Identifier: Apache-2.0
 * container_body.c - validate the options of "run" and "create" and build the request. */
#include "cli/cmd/container/container_body.h"

#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/cmd/common.h"
#include "cli/cmd/health.h"
#include "cli/cmd/option_map.h"
#include "cli/render/gojson.h"
#include "cli/spec/hostconfig.h"
#include "cli/spec/mounts.h"
#include "cli/spec/parts.h"
#include "cli/spec/ports.h"
#include "common/base/macro.h"
#include "common/rules/device.h"

#define HOST         "HostConfig."
#define PROFILE_SIZE (1u << 20)

static const struct option_map places[] = {
    { "hostname", "Hostname", AS_STRING },
    { "domainname", "Domainname", AS_STRING },
    { "user", "User", AS_STRING },
    { "tty", "Tty", AS_BOOL },
    { "interactive", "OpenStdin", AS_BOOL },
    { "workdir", "WorkingDir", AS_STRING },
    { "stop-signal", "StopSignal", AS_STRING },
    { "stop-timeout", "StopTimeout", AS_INT },
    { "cidfile", HOST "ContainerIDFile", AS_STRING },
    { "rm", HOST "AutoRemove", AS_BOOL },
    { "init", HOST "Init", AS_BOOL },
    { "runtime", HOST "Runtime", AS_STRING },
    { "isolation", HOST "Isolation", AS_STRING },
    { "privileged", HOST "Privileged", AS_BOOL },
    { "read-only", HOST "ReadonlyRootfs", AS_BOOL },
    { "group-add", HOST "GroupAdd", AS_LIST },
    { "publish-all", HOST "PublishAllPorts", AS_BOOL },
    { "link", HOST "Links", AS_LIST },
    { "dns", HOST "Dns", AS_LIST },
    { "dns-option", HOST "DnsOptions", AS_LIST },
    { "dns-search", HOST "DnsSearch", AS_LIST },
    { "ipc", HOST "IpcMode", AS_STRING },
    { "pid", HOST "PidMode", AS_STRING },
    { "uts", HOST "UTSMode", AS_STRING },
    { "userns", HOST "UsernsMode", AS_STRING },
    { "cgroupns", HOST "CgroupnsMode", AS_STRING },
    { "volume-driver", HOST "VolumeDriver", AS_STRING },
    { "volumes-from", HOST "VolumesFrom", AS_LIST },
    { "storage-opt", HOST "StorageOpt", AS_MAP },
    { "sysctl", HOST "Sysctls", AS_MAP },
    { "annotation", HOST "Annotations", AS_MAP },
    { "log-driver", HOST "LogConfig.Type", AS_STRING },
    { "log-opt", HOST "LogConfig.Config", AS_MAP },
    { "shm-size", HOST "ShmSize", AS_BYTES },
    { "cgroup-parent", HOST "CgroupParent", AS_STRING },
    { "memory-swappiness", HOST "MemorySwappiness", AS_INT },
    { "oom-kill-disable", HOST "OomKillDisable", AS_BOOL },
    { "oom-score-adj", HOST "OomScoreAdj", AS_INT },
    { "device-cgroup-rule", HOST "DeviceCgroupRules", AS_LIST },
    { "cpu-count", HOST "CpuCount", AS_INT },
    { "cpu-percent", HOST "CpuPercent", AS_INT },
    { "io-maxbandwidth", HOST "IOMaximumBandwidth", AS_BYTES },
    { "io-maxiops", HOST "IOMaximumIOps", AS_INT },
};

/* Namespace options, with the modes that each accepts in addition to "host". */
static const struct {
    const char *option, *called, *other;
    bool container; /* "container:NAME" is valid */
} modes[] = {
    { "pid", "PID", "host", true },
    { "uts", "UTS", "host", false },
    { "userns", "USER", "host", false },
    { "cgroupns", "CGROUP", "private", false },
};

static int check(const struct args *args, struct sw_err *err)
{
    static const char *const times[] = { "health-interval", "health-timeout", "health-start-period",
                                         "health-start-interval" };
    int64_t swappiness = args_int(args, "memory-swappiness");
    const char *pull = args_str(args, "pull");

    if (*pull != '\0' && strcmp(pull, "always") != 0 && strcmp(pull, "missing") != 0 &&
        strcmp(pull, "never") != 0)
        return sw_err_set(err, SW_E_INVALID,
                          "invalid pull option: '%s': must be one of \"always\", \"missing\" or "
                          "\"never\"",
                          pull);
    if (args_set(args, "memory-swappiness") && (swappiness < -1 || swappiness > 100))
        return sw_err_set(err, SW_E_INVALID,
                          "invalid value: %lld. Valid memory swappiness range is 0-100",
                          (long long)swappiness);
    for (size_t i = 0; i < SW_ARRAY_LEN(modes); i++) {
        const char *mode = args_str(args, modes[i].option);

        if (*mode != '\0' && strcmp(mode, "host") != 0 && strcmp(mode, modes[i].other) != 0 &&
            !(modes[i].container && text_prefix(mode, "container:") && mode[10] != '\0'))
            return sw_err_set(err, SW_E_INVALID, "--%s: invalid %s mode", modes[i].option,
                              modes[i].called);
    }
    if (strcmp(args_str(args, "log-driver"), "none") == 0 && args_set(args, "log-opt"))
        return sw_err_set(err, SW_E_INVALID, "invalid logging opts for driver none");
    for (size_t i = 0; i < SW_ARRAY_LEN(times); i++) {
        if (args_ns(args, times[i]) < 0)
            return sw_err_set(err, SW_E_INVALID, "--%s cannot be negative", times[i]);
    }
    return 0;
}

static void set_capabilities(json_t *body, const struct args *args)
{
    static const char *const options[][2] = { { "cap-add", HOST "CapAdd" },
                                              { "cap-drop", HOST "CapDrop" } };

    for (size_t i = 0; i < SW_ARRAY_LEN(options); i++) {
        SW_CLEANUP(strv_fini) struct strv caps = { 0 };

        caps_normal(args_list(args, options[i][0]), &caps);
        if (caps.n > 0)
            js_set(body, options[i][1], js_strings(&caps));
    }
}

/* Sets the image, the command and the entrypoint. */
static void set_command(json_t *body, const struct args *args)
{
    js_set_str(body, "Image", args->pos.v[0]);
    for (size_t i = 1; i < args->pos.n; i++)
        js_append_str(js_arr(body, "Cmd"), args->pos.v[i]);
    if (args_set(args, "entrypoint")) /* "" resets the image's entrypoint */
        js_append_str(js_arr(body, "Entrypoint"), args_str(args, "entrypoint"));
}

static void set_streams(json_t *body, const struct args *args)
{
    static const struct {
        const char *stream, *key;
    } streams[] = { { "stdin", "AttachStdin" },
                    { "stdout", "AttachStdout" },
                    { "stderr", "AttachStderr" } };
    const struct strv *attach = args_list(args, "attach");
    bool in;

    for (size_t i = 0; i < SW_ARRAY_LEN(streams); i++) {
        bool on = i == 0 ? args_bool(args, "interactive") : attach->n == 0;

        for (size_t k = 0; k < attach->n; k++)
            on |= strcasecmp(attach->v[k], streams[i].stream) == 0;
        js_set_bool(body, streams[i].key, on && !args_bool(args, "detach"));
    }
    in = js_bool(body, "AttachStdin") && args_bool(args, "interactive");
    js_set_bool(body, "StdinOnce", in);
}

static int set_volumes(json_t *body, const struct args *args, struct sw_err *err)
{
    const struct strv *volumes = args_list(args, "volume");
    const struct strv *mounts = args_list(args, "mount");
    const struct strv *tmpfs = args_list(args, "tmpfs");
    SW_CLEANUP(sw_free_ptr) char *cwd = cmd_cwd();

    for (size_t i = 0; i < volumes->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *bind = NULL;

        if (bind_parse(volumes->v[i], cwd, &bind, err) < 0)
            return err->code;
        if (bind == NULL)
            json_object_set_new(js_obj(body, "Volumes"), volumes->v[i], json_object());
        else if (!js_array_has(js_get(body, HOST "Binds"), bind))
            js_append_str(js_arr(body, HOST "Binds"), bind);
    }
    for (size_t i = 0; i < tmpfs->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *path = NULL;
        const char *options = text_cut(tmpfs->v[i], ':', &path);

        json_object_set_new(js_obj(body, HOST "Tmpfs"), path,
                            js_string(options != NULL ? options : ""));
    }
    for (size_t i = 0; i < mounts->n; i++) {
        json_t *mount = NULL;

        if (mounts_parse(mounts->v[i], cwd, &mount, err) < 0)
            return err->code;
        json_array_append_new(js_arr(body, HOST "Mounts"), mount);
    }
    return 0;
}

static int set_ports(json_t *body, const struct args *args, struct sw_err *err)
{
    const struct strv *publish = args_list(args, "publish");
    const struct strv *expose = args_list(args, "expose");
    json_t *exposed = js_obj(body, "ExposedPorts");

    for (size_t i = 0; i < publish->n; i++) {
        if (ports_publish(publish->v[i], exposed, js_obj(body, HOST "PortBindings"), err) < 0)
            return err->code;
    }
    for (size_t i = 0; i < expose->n; i++) {
        if (ports_expose(expose->v[i], exposed, err) < 0)
            return err->code;
    }
    return 0;
}

/* Sets the options that become arrays of JSON objects. */
static int set_objects(json_t *body, const struct args *args, struct sw_err *err)
{
    static const struct {
        const char *option, *path;
        int (*parse)(const char *s, json_t **out, struct sw_err *err);
    } lists[] = {
        { "ulimit", HOST "Ulimits", ulimit_parse },
        { "gpus", HOST "DeviceRequests", gpus_parse },
        { "blkio-weight-device", HOST "BlkioWeightDevice", weight_parse },
        { "device-read-bps", HOST "BlkioDeviceReadBps", rate_parse },
        { "device-write-bps", HOST "BlkioDeviceWriteBps", rate_parse },
        { "device-read-iops", HOST "BlkioDeviceReadIOps", iops_parse },
        { "device-write-iops", HOST "BlkioDeviceWriteIOps", iops_parse },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(lists); i++) {
        if (option_map_parse(body, lists[i].path, args_list(args, lists[i].option), lists[i].parse,
                             err) < 0)
            return err->code;
    }
    return 0;
}

static int set_devices(json_t *body, const struct args *args, struct sw_err *err)
{
    const struct strv *devices = args_list(args, "device");
    json_auto_t *cdi_devices = json_array();

    for (size_t i = 0; i < devices->n; i++) {
        json_t *device = NULL;

        if (sw_device_is_cdi(devices->v[i])) {
            js_append_str(cdi_devices, devices->v[i]);
            continue;
        }
        if (device_parse(devices->v[i], &device, err) < 0)
            return err->code;
        json_array_append_new(js_arr(body, HOST "Devices"), device);
    }
    if (json_array_size(cdi_devices) > 0)
        json_array_append_new(js_arr(body, HOST "DeviceRequests"),
                              json_pack("{s:s,s:O}", "Driver", "cdi", "DeviceIDs", cdi_devices));
    return 0;
}

static int read_profile(const char *path, char **out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf packed = SW_BUF_INIT;
    json_auto_t *profile = NULL;
    json_error_t why;

    if (cmd_read(path, PROFILE_SIZE, &text, err) < 0)
        return sw_err_wrap(err, "opening seccomp profile (%s) failed", path);
    profile = json_loadb(sw_buf_str(&text), text.len, 0, &why);
    if (profile == NULL)
        return sw_err_set(err, SW_E_INVALID,
                          "compacting json for seccomp profile (%s) failed: %d: %s", path, why.line,
                          why.text);
    gojson_compact(&packed, profile, false);
    *out = cli_printf("seccomp=%s", sw_buf_str(&packed));
    return 0;
}

int container_security(json_t *body, const struct strv *given, struct sw_err *err)
{
    for (size_t i = 0; i < given->n; i++) {
        const char *s = given->v[i];
        const char *value = s + strcspn(s, strchr(s, '=') != NULL ? "=" : ":");
        SW_CLEANUP(sw_free_ptr) char *profile = NULL;

        if (strcmp(s, "systempaths=unconfined") == 0) { /* handled by the client */
            js_set(body, HOST "MaskedPaths", json_array());
            js_set(body, HOST "ReadonlyPaths", json_array());
            continue;
        }
        if (!text_prefix(s, "no-new-privileges") && (*value == '\0' || value[1] == '\0'))
            return sw_err_set(err, SW_E_INVALID, "Invalid --security-opt: \"%s\"", s);
        if (text_prefix(s, "seccomp") && value == s + 7 && strcmp(value + 1, "builtin") != 0 &&
            strcmp(value + 1, "unconfined") != 0 && read_profile(value + 1, &profile, err) < 0)
            return err->code;
        js_append_str(js_arr(body, HOST "SecurityOpt"), profile != NULL ? profile : s);
    }
    return 0;
}

/* The API wants "name:address", without brackets. */
static int set_hosts(json_t *body, const struct args *args, struct sw_err *err)
{
    const struct strv *hosts = args_list(args, "add-host");

    for (size_t i = 0; i < hosts->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *line = NULL; /* "address name" */
        SW_CLEANUP(sw_free_ptr) char *address = NULL;
        SW_CLEANUP(sw_free_ptr) char *entry = NULL;
        const char *name;

        if (host_parse(hosts->v[i], &line, err) < 0)
            return err->code;
        name = text_cut(line, ' ', &address);
        entry = cli_printf("%s:%s", name, address);
        js_append_str(js_arr(body, HOST "ExtraHosts"), entry);
    }
    return 0;
}

static int set_restart(json_t *body, const struct args *args, struct sw_err *err)
{
    json_t *policy = NULL;

    if (*args_str(args, "restart") == '\0')
        return 0;
    if (restart_parse(args_str(args, "restart"), &policy, err) < 0)
        return err->code;
    js_set(body, HOST "RestartPolicy", policy);
    if (args_bool(args, "rm") && !js_is(policy, "Name", "no"))
        return sw_err_set(err, SW_E_INVALID,
                          "conflicting options: cannot specify both --restart and --rm");
    return 0;
}

static int set_env_and_labels(const struct cli *cli, json_t *body, const struct args *args,
                              struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv env = { 0 };

    if (cmd_env(cli, args, &env, err) < 0)
        return sw_err_wrap(err, "--env-file");
    if (env.n > 0)
        js_set(body, "Env", js_strings(&env));
    return cmd_label_options(cli, args, js_obj(body, "Labels"), err) < 0
               ? sw_err_wrap(err, "--label-file")
               : 0;
}

int container_body(const struct cli *cli, const struct args *args, json_t **out, struct sw_err *err)
{
    json_auto_t *body = json_object();

    if (check(args, err) < 0)
        return err->code;
    set_command(body, args);
    set_streams(body, args);
    set_capabilities(body, args);
    option_map_apply(body, args, places, SW_ARRAY_LEN(places));
    container_limits(js_obj(body, "HostConfig"), args);
    if (set_volumes(body, args, err) < 0 || set_ports(body, args, err) < 0 ||
        set_objects(body, args, err) < 0 || set_devices(body, args, err) < 0 ||
        set_hosts(body, args, err) < 0 || set_env_and_labels(cli, body, args, err) < 0 ||
        set_restart(body, args, err) < 0 ||
        container_security(body, args_list(args, "security-opt"), err) < 0 ||
        health_options(body, args, err) < 0 || container_networks(body, args, err) < 0)
        return err->code;
    *out = json_incref(body);
    return 0;
}
