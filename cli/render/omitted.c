/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/render/omitted.h"

#include <string.h>

static const char *const strings[] = { "Addr",
                                       "Availability",
                                       "Condition",
                                       "Consistency",
                                       "ContainerID",
                                       "DesiredState",
                                       "Dir",
                                       "Err",
                                       "FailureAction",
                                       "Gateway",
                                       "HostIP",
                                       "Hostname",
                                       "IPRange",
                                       "Image",
                                       "Isolation",
                                       "MacAddress",
                                       "Message",
                                       "Mode",
                                       "Name",
                                       "NodeID",
                                       "Order",
                                       "OsVersion",
                                       "ProductLicense",
                                       "Propagation",
                                       "Protocol",
                                       "PublishMode",
                                       "Reachability",
                                       "Role",
                                       "Runtime",
                                       "ServiceID",
                                       "Source",
                                       "State",
                                       "StopSignal",
                                       "Subnet",
                                       "Subpath",
                                       "Target",
                                       "User",
                                       "Variant",
                                       NULL };
static const char *const integers[] = {
    "Delay",         "ForceRotate", "ForceUpdate",   "Interval", "Managers",  "MaxFailureRatio",
    "MaxReplicas",   "MemoryBytes", "Monitor",       "NanoCPUs", "Nodes",     "OomScoreAdj",
    "Parallelism",   "Pids",        "PublishedPort", "Retries",  "SizeBytes", "Slot",
    "StartInterval", "StartPeriod", "TargetPort",    "Timeout",  NULL
};
static const char *const booleans[] = { "ArgsEscaped",
                                        "Attachable",
                                        "CreateMountpoint",
                                        "Ingress",
                                        "Internal",
                                        "Leader",
                                        "NetworkDisabled",
                                        "NoCopy",
                                        "NonRecursive",
                                        "OpenStdin",
                                        "ReadOnly",
                                        "TTY",
                                        NULL };
static const char *const lists[] = { "Addresses",
                                     "Aliases",
                                     "Args",
                                     "CapabilityAdd",
                                     "CapabilityDrop",
                                     "Command",
                                     "Configs",
                                     "Constraints",
                                     "DefaultAddressPools",
                                     "Env",
                                     "ExternalCAs",
                                     "GenericResources",
                                     "Groups",
                                     "Hosts",
                                     "Mounts",
                                     "Nameservers",
                                     "Networks",
                                     "NetworksAttachments",
                                     "Peers",
                                     "Platforms",
                                     "Plugins",
                                     "Ports",
                                     "Preferences",
                                     "Search",
                                     "Secrets",
                                     "Shell",
                                     "Test",
                                     "Ulimits",
                                     "VirtualIPs",
                                     "Warnings",
                                     NULL };
static const char *const maps[] = { "Annotations", "DriverOpts", "ExposedPorts", "Labels",
                                    "Options",     "Services",   "StorageOpt",   "Sysctls",
                                    "Tmpfs",       NULL };
static const char *const pointers[] = { "BindOptions",
                                        "Cluster",
                                        "ClusterVolume",
                                        "CompletedAt",
                                        "ContainerStatus",
                                        "DNSConfig",
                                        "Driver",
                                        "DriverConfig",
                                        "EndpointSpec",
                                        "Health",
                                        "Init",
                                        "JobIteration",
                                        "JobStatus",
                                        "Limits",
                                        "MaxAttempts",
                                        "Placement",
                                        "Privileges",
                                        "Reservations",
                                        "Resources",
                                        "RestartPolicy",
                                        "RollbackConfig",
                                        "ServiceStatus",
                                        "SizeRootFs",
                                        "SizeRw",
                                        "StartedAt",
                                        "StopGracePeriod",
                                        "StopTimeout",
                                        "Templating",
                                        "TmpfsOptions",
                                        "UpdateConfig",
                                        "UpdateStatus",
                                        "UsageData",
                                        "VolumeOptions",
                                        "Window",
                                        NULL };
/* These are pointers too, but a field below them is empty instead of an error. */
static const char *const nulls[] = { "Global",     "GlobalJob",     "Healthcheck",
                                     "LogDriver",  "ManagerStatus", "PreviousSpec",
                                     "Replicated", "ReplicatedJob", NULL };
/* Maps with the user's own keys, any of which may be absent. */
static const char *const user_maps[] = { "DriverOpts", "Labels", "Options", "Sysctls", NULL };

static bool contains(const char *const *names, const char *name)
{
    while (*names != NULL && strcmp(*names, name) != 0)
        names++;
    return *names != NULL;
}

json_t *omitted_zero(const char *parent, const char *field)
{
    if (contains(user_maps, parent) || contains(nulls, field))
        return json_null();
    if (contains(strings, field))
        return json_string("");
    if (contains(integers, field))
        return json_integer(0);
    if (contains(booleans, field))
        return json_false();
    if (contains(lists, field))
        return json_array();
    return contains(maps, field) ? json_object() : NULL;
}

bool omitted_is_pointer(const char *field)
{
    return contains(pointers, field);
}
