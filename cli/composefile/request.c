/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/composefile/request.h"

#include <string.h>

#include <math.h>

#include "cli/base/text.h"
#include "cli/spec/hostconfig.h"
#include "cli/spec/ports.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/rules/device.h"

#define HOST "HostConfig."

static const struct request_field service_fields[] = {
    { "command", "Cmd", SENT_AS_IS },
    { "domainname", "Domainname", SENT_AS_IS },
    { "entrypoint", "Entrypoint", SENT_AS_IS },
    { "healthcheck.interval", "Healthcheck.Interval", SENT_NS },
    { "healthcheck.retries", "Healthcheck.Retries", SENT_AS_IS },
    { "healthcheck.start_interval", "Healthcheck.StartInterval", SENT_NS },
    { "healthcheck.start_period", "Healthcheck.StartPeriod", SENT_NS },
    { "healthcheck.test", "Healthcheck.Test", SENT_AS_IS },
    { "healthcheck.timeout", "Healthcheck.Timeout", SENT_NS },
    { "hostname", "Hostname", SENT_AS_IS },
    { "labels", "Labels", SENT_AS_IS },
    { "stdin_open", "OpenStdin", SENT_AS_IS },
    { "stop_grace_period", "StopTimeout", SENT_SECONDS },
    { "stop_signal", "StopSignal", SENT_AS_IS },
    { "tty", "Tty", SENT_AS_IS },
    { "user", "User", SENT_AS_IS },
    { "working_dir", "WorkingDir", SENT_AS_IS },
    { .from = NULL },

};

/* If two rows set the same field, the later one wins. */
static const struct request_field host_fields[] = {
    { "annotations", "Annotations", SENT_AS_IS },
    { "blkio_config.weight", "BlkioWeight", SENT_AS_IS },
    { "blkio_config.weight_device", "BlkioWeightDevice", SENT_AS_IS },
    { "cap_add", "CapAdd", SENT_AS_IS },
    { "cap_drop", "CapDrop", SENT_AS_IS },
    { "cgroup", "CgroupnsMode", SENT_AS_IS },
    { "cgroup_parent", "CgroupParent", SENT_AS_IS },
    { "cpu_count", "CpuCount", SENT_AS_IS },
    { "cpu_percent", "CpuPercent", SENT_AS_IS },
    { "cpu_period", "CpuPeriod", SENT_AS_IS },
    { "cpu_quota", "CpuQuota", SENT_AS_IS },
    { "cpu_rt_period", "CpuRealtimePeriod", SENT_AS_IS },
    { "cpu_rt_runtime", "CpuRealtimeRuntime", SENT_AS_IS },
    { "cpu_shares", "CpuShares", SENT_AS_IS },
    { "cpus", "NanoCpus", SENT_BILLIONTHS },
    { "cpuset", "CpusetCpus", SENT_AS_IS },
    { "device_cgroup_rules", "DeviceCgroupRules", SENT_AS_IS },
    { "dns", "Dns", SENT_AS_IS },
    { "dns_opt", "DnsOptions", SENT_AS_IS },
    { "dns_search", "DnsSearch", SENT_AS_IS },
    { "group_add", "GroupAdd", SENT_AS_IS },
    { "init", "Init", SENT_AS_IS },
    { "ipc", "IpcMode", SENT_AS_IS },
    { "isolation", "Isolation", SENT_AS_IS },
    { "logging.driver", "LogConfig.Type", SENT_AS_IS },
    { "logging.options", "LogConfig.Config", SENT_AS_IS },
    { "mem_limit", "Memory", SENT_BYTES },
    { "mem_reservation", "MemoryReservation", SENT_BYTES },
    { "mem_swappiness", "MemorySwappiness", SENT_BYTES },
    { "memswap_limit", "MemorySwap", SENT_BYTES },
    { "network_mode", "NetworkMode", SENT_AS_IS },
    { "oom_kill_disable", "OomKillDisable", SENT_AS_IS },
    { "oom_score_adj", "OomScoreAdj", SENT_AS_IS },
    { "pid", "PidMode", SENT_AS_IS },
    { "pids_limit", "PidsLimit", SENT_AS_IS },
    { "privileged", "Privileged", SENT_AS_IS },
    { "read_only", "ReadonlyRootfs", SENT_AS_IS },
    { "runtime", "Runtime", SENT_AS_IS },
    { "shm_size", "ShmSize", SENT_BYTES },
    { "storage_opt", "StorageOpt", SENT_AS_IS },
    { "sysctls", "Sysctls", SENT_AS_IS },
    { "userns_mode", "UsernsMode", SENT_AS_IS },
    { "uts", "UTSMode", SENT_AS_IS },
    { "volume_driver", "VolumeDriver", SENT_AS_IS },
    { "volumes_from", "VolumesFrom", SENT_AS_IS },
    { "deploy.resources.limits.cpus", "NanoCpus", SENT_BILLIONTHS },
    { "deploy.resources.limits.memory", "Memory", SENT_BYTES },
    { "deploy.resources.limits.pids", "PidsLimit", SENT_AS_IS },
    { "deploy.resources.reservations.memory", "MemoryReservation", SENT_BYTES },
    { .from = NULL },

};

json_t *request_copy(json_t *to, const json_t *from, const struct request_field *fields)
{
    for (const struct request_field *f = fields; f->from != NULL; f++) {
        const json_t *v = js_get(from, f->from);
        int64_t ns = 0;

        if (v == NULL || json_is_null(v))
            continue;
        if (f->unit == SENT_AS_IS)
            js_set(to, f->to, json_deep_copy(v));
        else if (f->unit == SENT_BYTES)
            js_set_int(to, f->to, sw_int_or(js_text(v), 0));
        else if (f->unit == SENT_BILLIONTHS)
            js_set_int(to, f->to, js_truncate(round(json_number_value(v) * 1e9)));
        else if (sw_duration_parse(js_text(v), &ns))
            js_set_int(to, f->to, f->unit == SENT_NS ? ns : ns / SW_NS_PER_S);
    }
    return to;
}

static void set_env_and_hosts(const json_t *service, json_t *body)
{
    const char *name;
    json_t *v;
    size_t i;

    json_object_foreach(js_get(service, "environment"), name, v)
    {
        json_array_append_new(js_arr(body, "Env"), json_is_null(v)
                                                       ? js_string(name)
                                                       : json_sprintf("%s=%s", name, js_text(v)));
    }
    json_array_foreach(js_get(service, "extra_hosts"), i, v)
    {
        SW_CLEANUP(sw_free_ptr) char *host = NULL;
        const char *address = text_cut(js_text(v), '=', &host);

        json_array_append_new(js_arr(body, HOST "ExtraHosts"),
                              json_sprintf("%s:%s", host, address));
    }
}

static int set_ports(const json_t *service, json_t *body, struct sw_err *err)
{
    const json_t *port;
    size_t i;

    json_array_foreach(js_get(service, "ports"), i, port)
    {
        SW_CLEANUP(sw_free_ptr)
        char *container_port =
            cli_printf("%lld/%s", (long long)js_int(port, "target"), js_str(port, "protocol"));

        (void)js_obj(js_obj(body, "ExposedPorts"), container_port);
        json_array_append_new(js_arr(js_obj(body, HOST "PortBindings"), container_port),
                              json_pack("{s:s,s:s}", "HostIp", js_str(port, "host_ip"), "HostPort",
                                        js_str(port, "published")));
    }
    json_array_foreach(js_get(service, "expose"), i, port)
    {
        if (ports_expose(js_text(port), js_obj(body, "ExposedPorts"), err) < 0)
            return err->code;
    }
    return 0;
}

static void set_limits(const json_t *service, json_t *host)
{
    static const struct request_field rate[] = {
        { "Path", "Path", SENT_AS_IS },
        { "Rate", "Rate", SENT_BYTES },
        { .from = NULL },
    };
    static const char *const disks[][2] = {
        { "device_read_bps", "BlkioDeviceReadBps" },
        { "device_read_iops", "BlkioDeviceReadIOps" },
        { "device_write_bps", "BlkioDeviceWriteBps" },
        { "device_write_iops", "BlkioDeviceWriteIOps" },
    };
    const char *name;
    json_t *v;
    size_t i;

    json_object_foreach(js_get(service, "ulimits"), name, v)
    {
        json_int_t soft = json_is_integer(v) ? json_integer_value(v) : js_int(v, "soft");
        json_int_t hard = json_is_integer(v) ? soft : js_int(v, "hard");

        json_array_append_new(js_arr(host, "Ulimits"),
                              json_pack("{s:s,s:I,s:I}", "Name", name, "Soft", soft, "Hard", hard));
    }
    for (size_t k = 0; k < SW_ARRAY_LEN(disks); k++) {
        json_array_foreach(js_get(js_get(service, "blkio_config"), disks[k][0]), i, v)
        {
            json_array_append_new(js_arr(host, disks[k][1]), request_copy(json_object(), v, rate));
        }
    }
}

static void add_device_requests(const json_t *requests, json_t *host)
{
    static const struct request_field fields[] = {
        { "driver", "Driver", SENT_AS_IS },
        { "count", "Count", SENT_AS_IS },
        { "device_ids", "DeviceIDs", SENT_AS_IS },
        { "options", "Options", SENT_AS_IS },
        { .from = NULL },
    };
    const json_t *v;
    size_t i;

    json_array_foreach(requests, i, v)
    {
        json_t *request = request_copy(json_object(), v, fields);
        json_t *capabilities = js_get(v, "capabilities");

        js_set(request, "Capabilities",
               capabilities != NULL ? json_pack("[O]", capabilities) : json_pack("[[s]]", "gpu"));
        if (js_get(v, "count") == NULL && js_get(v, "device_ids") == NULL)
            js_set_int(request, "Count", -1);
        json_array_append_new(js_arr(host, "DeviceRequests"), request);
    }
}

static void set_devices(const json_t *service, json_t *host)
{
    static const struct request_field fields[] = {
        { "source", "PathOnHost", SENT_AS_IS },
        { "source", "PathInContainer", SENT_AS_IS },
        { "target", "PathInContainer", SENT_AS_IS },
        { "permissions", "CgroupPermissions", SENT_AS_IS },
        { .from = NULL },
    };
    const json_t *v;
    size_t i;

    json_array_foreach(js_get(service, "devices"), i, v)
    {
        if (sw_device_is_cdi(js_str(v, "source")))
            json_array_append_new(
                js_arr(host, "DeviceRequests"),
                json_pack("{s:s,s:[s]}", "Driver", "cdi", "DeviceIDs", js_str(v, "source")));
        else
            json_array_append_new(
                js_arr(host, "Devices"),
                request_copy(json_pack("{s:s}", "CgroupPermissions", "rwm"), v, fields));
    }
    add_device_requests(js_get(service, "gpus"), host);
    add_device_requests(js_get(service, "deploy.resources.reservations.devices"), host);
}

static int set_restart(const json_t *service, json_t *host, struct sw_err *err)
{
    const json_t *deploy_policy = js_get(service, "deploy.restart_policy");
    const char *condition = js_str(deploy_policy, "condition");
    json_t *policy = NULL;

    if (*condition != '\0') {
        js_set_str(host, "RestartPolicy.Name",
                   strcmp(condition, "none") == 0  ? "no"
                   : strcmp(condition, "any") == 0 ? "always"
                                                   : condition);
        if (strcmp(condition, "on-failure") == 0)
            js_set_int(host, "RestartPolicy.MaximumRetryCount",
                       js_int(deploy_policy, "max_attempts"));
    } else if (js_get(service, "restart") != NULL) {
        if (restart_parse(js_str(service, "restart"), &policy, err) < 0)
            return err->code;
        js_set(host, "RestartPolicy", policy);
    }
    return 0;
}

int request_container(const json_t *model, const json_t *service, const struct request_names *names,
                      json_t **out, struct sw_err *err)
{
    json_auto_t *body = request_copy(json_object(), service, service_fields);
    json_t *host = request_copy(js_obj(body, "HostConfig"), service, host_fields);

    js_set_bool(body, "AttachStdout", true);
    js_set_bool(body, "AttachStderr", true);
    if (js_bool(service, "healthcheck.disable"))
        js_set(body, "Healthcheck.Test", json_pack("[s]", "NONE"));
    set_env_and_hosts(service, body);
    set_limits(service, host);
    set_devices(service, host);
    request_mounts(model, service, host);
    request_endpoints(model, service, names, body);
    if (set_ports(service, body, err) < 0 || set_restart(service, host, err) < 0)
        return err->code;
    *out = json_incref(body);
    return 0;
}
