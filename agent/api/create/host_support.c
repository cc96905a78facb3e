/* SPDX-License-Identifier: Apache-2.0
 * host_support.c - checks the requested resources against this host's kernel, CPUs and memory
 * nodes.
 *
 * Source: moby daemon/daemon_unix.go, verifyPlatformContainerResources(). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "agent/api/create/codec.h"
#include "agent/api/create/priv.h"
#include "agent/sandbox/container.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/json/member.h"

static void drop(json_t *host, const char *member)
{
    const char *key;
    json_t *v;
    void *next;

    json_object_foreach_safe(host, next, key, v)
    {
        if (strcasecmp(key, member) == 0)
            (void)json_object_set_new(host, key, json_null());
    }
}

static bool is_wanted(const json_t *host, const char *member)
{
    const json_t *v = docker_json_get(host, member);

    if (strcmp(member, "MemorySwappiness") == 0)
        return json_is_integer(v) && json_integer_value(v) != -1;
    return json_is_true(v) || json_integer_value(v) != 0 || json_array_size(v) > 0;
}

static void discard(json_t *host, const struct container_host *machine, json_t *warnings)
{
    static const struct {
        enum container_feature feature;
        const char *member;
        const char *warning;
    } limits[] = {
        { CONTAINER_HAS_MEMORY, "Memory",
          "Your kernel does not support memory limit capabilities or the cgroup is not mounted. "
          "Limitation discarded. To enable it, " CONTAINER_MEMORY_REMEDY "." },
        { CONTAINER_HAS_MEMORY, "MemorySwap",
          "Your kernel does not support swap limit capabilities or the cgroup is not mounted. "
          "Limitation discarded." },
        { CONTAINER_HAS_MEMORY, "MemoryReservation",
          "Your kernel does not support memory soft limit capabilities or the cgroup is not "
          "mounted. Limitation discarded. To enable it, " CONTAINER_MEMORY_REMEDY "." },
        { CONTAINER_HAS_BLOCK_WEIGHT, "BlkioWeight",
          "Your kernel does not support Block I/O weight or the cgroup is not mounted. Weight "
          "discarded." },
        { CONTAINER_HAS_BLOCK_WEIGHT_DEVICE, "BlkioWeightDevice",
          "Your kernel does not support Block I/O weight_device or the cgroup is not mounted. "
          "Weight-device discarded." },
        { CONTAINER_HAS_SWAPPINESS, "MemorySwappiness",
          "Your kernel does not support memory swappiness capabilities or the cgroup is not "
          "mounted. Memory swappiness discarded." },
        { CONTAINER_HAS_OOM_KILL_DISABLE, "OomKillDisable",
          "Your kernel does not support OomKillDisable. OomKillDisable discarded." },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(limits); i++) {
        if (!is_wanted(host, limits[i].member) || container_host_has(machine, limits[i].feature))
            continue;
        drop(host, limits[i].member);
        (void)json_array_append_new(warnings, json_string(limits[i].warning));
    }
}

static void warn(const json_t *host, json_t *warnings)
{
    const char *mode = docker_json_str(host, "NetworkMode");

    if (docker_json_bool(host, "OomKillDisable", false) && docker_json_int(host, "Memory", 0) == 0)
        (void)json_array_append_new(
            warnings,
            json_string("OOM killer is disabled for the container, but no memory limit is "
                        "set, this can result in the system running out of resources."));
    if (mode != NULL && strcmp(mode, "host") == 0 &&
        json_object_size(docker_json_get(host, "PortBindings")) > 0)
        (void)json_array_append_new(
            warnings, json_string("Published ports are discarded when using host network mode"));
}

/* Reads "4" or "0-1". */
static bool scan_range(const char **at, uint64_t *first, uint64_t *last)
{
    if (sw_uint_scan(at, 10, first) < 0)
        return false;
    *last = *first;
    if (**at != '-')
        return true;
    ++*at;
    return sw_uint_scan(at, 10, last) == 0 && *first <= *last;
}

/* Checks that every number of the cpuset @list ("0-1,4") is in @have. Return: 1 if so, 0 if not, -1
 * if @list is malformed. */
static int is_within(const char *list, const char *have)
{
    while (*list != '\0') {
        uint64_t first, last, from, to;
        bool found = false;

        if (!scan_range(&list, &first, &last) || (*list != '\0' && *list != ','))
            return -1;
        for (const char *h = have; !found && scan_range(&h, &from, &to); h += *h == ',')
            found = first >= from && last <= to;
        if (!found)
            return 0;
        list += *list == ',';
    }
    return 1;
}

static int check_set(const json_t *host, const char *member, const char *of, const char *what,
                     const char *path, struct sw_err *err)
{
    const char *list = docker_json_str(host, member);
    SW_CLEANUP(sw_buf_fini) struct sw_buf have = SW_BUF_INIT;
    struct sw_err unknown;
    int within;

    if (list == NULL || list[0] == '\0' || sw_file_read(path, 4096, &have, &unknown) != 0)
        return 0;
    within = is_within(list, sw_buf_str(&have));
    if (within < 0)
        return sw_err_set(err, SW_E_INVALID, "Invalid value %s for cpuset %s: invalid format: %s",
                          list, of, list);
    return within > 0
               ? 0
               : sw_err_set(err, SW_E_INVALID,
                            "Requested %s are not available - requested %s, available: %.*s", what,
                            list, (int)strcspn(sw_buf_str(&have), "\n"), sw_buf_str(&have));
}

static void set_default_mode(json_t *body, const char *key, const char *value)
{
    json_t *host = docker_json_get(body, "HostConfig");
    const json_t *mode = docker_json_get(host, key);

    if (host == NULL) {
        (void)json_object_set_new(body, "HostConfig", json_pack("{s:s}", key, value));
    } else if (json_is_object(host) &&
               (mode == NULL || (json_is_string(mode) && json_string_length(mode) == 0))) {
        drop(host, key);
        (void)json_object_set_new(host, key, json_string(value));
    }
}

void create_default_modes(json_t *body, const struct container_host *machine, unsigned api_version)
{
    if (!json_is_object(body))
        return;
    if (container_host_cgroup_version(machine) == 1)
        set_default_mode(body, "CgroupnsMode", "host");
    if (api_version < 140)
        set_default_mode(body, "IpcMode", "shareable");
}

int create_host_support(json_t *host, const struct container_host *machine, json_t *warnings,
                        struct sw_err *err)
{
    int64_t processors = sysconf(_SC_NPROCESSORS_ONLN);
    int64_t wanted = docker_json_int(host, "NanoCpus", 0);
    int r;

    if (wanted < 0 || wanted > processors * SW_NS_PER_S)
        return sw_err_set(err, SW_E_INVALID,
                          "Range of CPUs is from 0.01 to %lld.00, as there are only %lld CPUs "
                          "available",
                          (long long)processors, (long long)processors);
    r = check_set(host, "CpusetCpus", "cpus", "CPUs", "/sys/devices/system/cpu/online", err);
    if (r == 0)
        r = check_set(host, "CpusetMems", "mems", "memory nodes", "/sys/devices/system/node/online",
                      err);
    if (docker_json_int(host, "MemorySwappiness", 0) == -1) /* the kernel's default */
        drop(host, "MemorySwappiness");
    if (r < 0)
        return r;
    discard(host, machine, warnings);
    warn(host, warnings);
    return 0;
}

int create_build_step(const struct container_host *machine, json_t *host_config, json_t *warnings,
                      Swarm__V1__ContainerConfig **out, struct sw_err *err)
{
    json_auto_t *body = json_pack("{s:s, s:O}", "Image", "scratch", "HostConfig", host_config);
    const char *network = docker_json_str(host_config, "NetworkMode");

    if (network != NULL && create_other(network) != NULL)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "networkmode %.100s of a build is not supported by swarmd", network);
    if (create_host_support(host_config, machine, warnings, err) < 0)
        return err->code;
    return create_decode(out, body, NULL, err);
}
