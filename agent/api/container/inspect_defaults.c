/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/container/inspect_defaults.h"

#include <stddef.h>

#include "common/base/macro.h"

static const char *const texts[] = { "Cgroup",     "CgroupParent", "ContainerIDFile",
                                     "CpusetCpus", "CpusetMems",   "PidMode",
                                     "UTSMode",    "UsernsMode",   "VolumeDriver" };
static const char *const numbers[] = {
    "BlkioWeight",       "CpuCount",           "CpuPercent",  "CpuPeriod",          "CpuQuota",
    "CpuRealtimePeriod", "CpuRealtimeRuntime", "CpuShares",   "IOMaximumBandwidth", "IOMaximumIOps",
    "MemoryReservation", "MemorySwap",         "OomScoreAdj",
};
static const char *const lists[] = {
    "BlkioDeviceReadBps",
    "BlkioDeviceReadIOps",
    "BlkioDeviceWriteBps",
    "BlkioDeviceWriteIOps",
    "BlkioWeightDevice",
    "Devices",
    "Dns",
    "DnsOptions",
    "DnsSearch",
    "Ulimits",
};
static const char *const nulls[] = {
    "DeviceCgroupRules", "DeviceRequests", "ExtraHosts",  "GroupAdd", "Links",
    "MemorySwappiness",  "SecurityOpt",    "VolumesFrom",
};

static void add(json_t *host, const char *const *names, size_t n, json_t *value)
{
    for (size_t i = 0; i < n; i++)
        if (json_object_get(host, names[i]) == NULL)
            (void)json_object_set(host, names[i], value);
    json_decref(value);
}

void inspect_defaults_add(json_t *host)
{
    static const char *const no[] = { "OomKillDisable", "PublishAllPorts" };
    static const char *const sizes[] = { "ConsoleSize" };
    json_t *log = json_object_get(host, "LogConfig");
    const char *driver = json_string_value(json_object_get(log, "Type"));

    add(host, texts, SW_ARRAY_LEN(texts), json_string(""));
    add(host, numbers, SW_ARRAY_LEN(numbers), json_integer(0));
    add(host, lists, SW_ARRAY_LEN(lists), json_array());
    add(host, nulls, SW_ARRAY_LEN(nulls), json_null());
    add(host, no, SW_ARRAY_LEN(no), json_false());
    add(host, sizes, SW_ARRAY_LEN(sizes), json_pack("[i,i]", 0, 0));
    if (driver != NULL && driver[0] == '\0')
        (void)json_object_set_new(log, "Type", json_string("json-file"));
}
