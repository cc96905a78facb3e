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

/* How one value of the model is copied to a request. */
struct request_field {
    const char *from, *to; /* dotted paths in the model and the request; NULL ends a table */
    enum { SENT_AS_IS, SENT_BYTES, SENT_NS, SENT_SECONDS, SENT_BILLIONTHS } unit;
};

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

/* Copies each of @fields that @from has. Return: @to. */
static json_t *request_copy(json_t *to, const json_t *from, const struct request_field *fields)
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

/* ---- volumes and mounts ---------------------------------------------------------------------- */

json_t *request_volume(const json_t *volume)
{
    static const struct request_field fields[] = {
        { "name", "Name", SENT_AS_IS },
        { "driver", "Driver", SENT_AS_IS },
        { "driver_opts", "DriverOpts", SENT_AS_IS },
        { "labels", "Labels", SENT_AS_IS },
        { .from = NULL },
    };

    return request_copy(json_object(), volume, fields);
}

char *request_file_target(const char *section, const json_t *use)
{
    return normalize_path(js_str(use, js_get(use, "target") != NULL ? "target" : "source"),
                          strcmp(section, "secrets") == 0 ? "/run/secrets" : "/");
}

/* Whether the mount can be sent in "Binds" as "source:target:options". Unlike "Mounts", that form
 * creates a missing host directory and supports SELinux labels. */
static bool fits_in_binds(const json_t *v, const char *source)
{
    if (*source == '\0' || strchr(source, ':') != NULL || strchr(js_str(v, "target"), ':') != NULL)
        return false;
    if (strcmp(js_str(v, "type"), "volume") == 0)
        return js_len(v, "volume") == 0;
    return strcmp(js_str(v, "type"), "bind") == 0 && js_get(v, "bind.create_host_path") == NULL &&
           js_get(v, "bind.recursive") == NULL;
}

static json_t *as_bind(const json_t *v, const char *source)
{
    const char *label = js_str(v, "bind.selinux");
    const char *propagation = js_str(v, "bind.propagation");

    return json_sprintf("%s:%s:%s%s%s%s%s", source, js_str(v, "target"),
                        js_bool(v, "read_only") ? "ro" : "rw", *label != '\0' ? "," : "", label,
                        *propagation != '\0' ? "," : "", propagation);
}

static json_t *as_mount(const json_t *v, const char *source)
{
    static const struct request_field fields[] = {
        { "type", "Type", SENT_AS_IS },
        { "target", "Target", SENT_AS_IS },
        { "read_only", "ReadOnly", SENT_AS_IS },
        { "consistency", "Consistency", SENT_AS_IS },
        { "bind.propagation", "BindOptions.Propagation", SENT_AS_IS },
        { "volume.labels", "VolumeOptions.Labels", SENT_AS_IS },
        { "volume.nocopy", "VolumeOptions.NoCopy", SENT_AS_IS },
        { "volume.subpath", "VolumeOptions.Subpath", SENT_AS_IS },
        { "image.subpath", "ImageOptions.Subpath", SENT_AS_IS },
        { "tmpfs.size", "TmpfsOptions.SizeBytes", SENT_BYTES },
        { "tmpfs.mode", "TmpfsOptions.Mode", SENT_AS_IS },
        { .from = NULL },
    };
    static const char *const recursive[][2] = {
        { "disabled", "BindOptions.NonRecursive" },
        { "writable", "BindOptions.ReadOnlyNonRecursive" },
        { "readonly", "BindOptions.ReadOnlyForceRecursive" },
    };
    json_t *mount = request_copy(json_object(), v, fields);

    js_set_str(mount, "Source", source);
    for (size_t i = 0; i < SW_ARRAY_LEN(recursive); i++) {
        if (strcmp(js_str(v, "bind.recursive"), recursive[i][0]) == 0)
            js_set_bool(mount, recursive[i][1], true);
    }
    return mount;
}

/* Bind-mounts the secrets or configs that are files on this machine. The others are copied into the
 * container when it is created. */
static void mount_files(const json_t *model, const json_t *service, const char *section,
                        json_t *host)
{
    const json_t *use;
    size_t i;

    json_array_foreach(js_get(service, section), i, use)
    {
        const char *file = js_str(project_get(model, section, js_str(use, "source")), "file");
        SW_CLEANUP(sw_free_ptr) char *target = request_file_target(section, use);

        if (*file != '\0')
            json_array_append_new(js_arr(host, "Mounts"),
                                  json_pack("{s:s,s:s,s:s,s:b}", "Type", "bind", "Source", file,
                                            "Target", target, "ReadOnly", true));
    }
}

static void request_mounts(const json_t *model, const json_t *service, json_t *host)
{
    const json_t *v;
    size_t i;

    json_array_foreach(js_get(service, "volumes"), i, v)
    {
        const char *source = js_str(v, "source");

        if (strcmp(js_str(v, "type"), "volume") == 0)
            source = js_str(project_get(model, "volumes", source), "name");
        if (fits_in_binds(v, source))
            json_array_append_new(js_arr(host, "Binds"), as_bind(v, source));
        else
            json_array_append_new(js_arr(host, "Mounts"), as_mount(v, source));
    }
    json_array_foreach(js_get(service, "tmpfs"), i, v)
    {
        SW_CLEANUP(sw_free_ptr) char *target = NULL;
        const char *options = text_cut(js_text(v), ':', &target);

        js_put(js_obj(host, "Tmpfs"), target, options != NULL ? options : "");
    }
    mount_files(model, service, "secrets", host);
    mount_files(model, service, "configs", host);
}

/* ---- networks and endpoints ------------------------------------------------------------------ */

json_t *request_network(const json_t *network)
{
    static const struct request_field fields[] = {
        { "name", "Name", SENT_AS_IS },
        { "driver", "Driver", SENT_AS_IS },
        { "driver_opts", "Options", SENT_AS_IS },
        { "internal", "Internal", SENT_AS_IS },
        { "attachable", "Attachable", SENT_AS_IS },
        { "labels", "Labels", SENT_AS_IS },
        { "enable_ipv4", "EnableIPv4", SENT_AS_IS },
        { "enable_ipv6", "EnableIPv6", SENT_AS_IS },
        { "ipam.driver", "IPAM.Driver", SENT_AS_IS },
        { "ipam.options", "IPAM.Options", SENT_AS_IS },
        { .from = NULL },

    };
    static const struct request_field pool_fields[] = {
        { "subnet", "Subnet", SENT_AS_IS },
        { "gateway", "Gateway", SENT_AS_IS },
        { "ip_range", "IPRange", SENT_AS_IS },
        { "aux_addresses", "AuxiliaryAddresses", SENT_AS_IS },
        { .from = NULL },
    };
    json_t *body = request_copy(json_object(), network, fields);
    const json_t *pool;
    size_t i;

    js_set_bool(body, "CheckDuplicate", true);
    json_array_foreach(js_get(network, "ipam.config"), i, pool)
    {
        json_array_append_new(js_arr(body, "IPAM.Config"),
                              request_copy(json_object(), pool, pool_fields));
    }
    return body;
}

static json_t *endpoint_of(const json_t *attachment, const struct request_names *names)
{
    static const struct request_field fields[] = {
        { "driver_opts", "DriverOpts", SENT_AS_IS },
        { "gw_priority", "GwPriority", SENT_AS_IS },
        { "ipv4_address", "IPAMConfig.IPv4Address", SENT_AS_IS },
        { "ipv6_address", "IPAMConfig.IPv6Address", SENT_AS_IS },
        { "link_local_ips", "IPAMConfig.LinkLocalIPs", SENT_AS_IS },
        { "mac_address", "MacAddress", SENT_AS_IS },
        { .from = NULL },
    };
    json_t *endpoint = request_copy(json_object(), attachment, fields);
    json_t *aliases = js_arr(endpoint, "Aliases");

    js_append_str(aliases, names->container);
    if (names->service != NULL) {
        if (!json_is_false(js_get(attachment, "use_service_name_alias")))
            js_append_str(aliases, names->service);
        json_array_extend(aliases, js_get(attachment, "aliases"));
    }
    if (names->links.n > 0)
        js_set(endpoint, "Links", js_strings(&names->links));
    if (js_get(attachment, "interface_name") != NULL)
        js_put(js_obj(endpoint, "DriverOpts"), "com.docker.network.endpoint.ifname",
               js_str(attachment, "interface_name"));
    return endpoint;
}

/* The network with the highest priority becomes the container's NetworkMode and gets the service's
 * MAC address. */
static void request_endpoints(const json_t *model, const json_t *service,
                              const struct request_names *names, json_t *body)
{
    json_t *first = body, *attachment;
    int64_t highest = 0;
    const char *key;

    json_object_foreach(js_get(service, "networks"), key, attachment)
    {
        const char *name = js_str(project_get(model, "networks", key), "name");
        json_t *endpoints = js_obj(body, "NetworkingConfig.EndpointsConfig");

        if (json_object_get(endpoints, name) == NULL)
            json_object_set_new(endpoints, name, endpoint_of(attachment, names));
        if (first != body && js_int(attachment, "priority") <= highest)
            continue;
        first = json_object_get(endpoints, name);
        highest = js_int(attachment, "priority");
        js_set_str(body, "HostConfig.NetworkMode", name);
    }
    if (js_get(service, "mac_address") != NULL && js_get(first, "MacAddress") == NULL)
        js_set_str(first, "MacAddress", js_str(service, "mac_address"));
    if (first == body && names->links.n > 0)
        js_set(body, "HostConfig.Links", js_strings(&names->links));
}

/* ---- containers ------------------------------------------------------------------------------ */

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
