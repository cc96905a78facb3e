/* SPDX-License-Identifier: Apache-2.0
 *
 * Before adding a field, ask whether a user could put a password into it, or whether it quotes
 * something that could have one. These are left out for that reason:
 *
 *   Env, Command, Args, Healthcheck, Hosts, Sysctls, Privileges, Secrets, Configs
 *   the options of log, volume and network drivers, except for three of the overlay driver
 *   PreviousSpec, which may have a label that was removed because it was confidential
 *   the Inputs and authors of a stack, and the output of its failed task
 *   every message and error text, since they quote commands, mount options and probe output
 *
 * A filter may test only fields that are served. "_up-to-date" compares whole specifications, so it
 * is left out. deploy/docs/reference/access.md describes these lists for users. */
#include "manager/api/read_only/allowlist.h"

/* clang-format off */
#define VALUE(name)       { name, NULL }
#define OBJECT(name, ...) { name, (const struct json_field[]){ __VA_ARGS__, END } }
#define END               { NULL, NULL }
#define NAMES(...)        ((const char *const[]){ __VA_ARGS__, NULL })

#define LABELS OBJECT("Labels", VALUE("*"))
#define HEAD   VALUE("ID"), OBJECT("Version", VALUE("Index")), VALUE("CreatedAt"), VALUE("UpdatedAt")
/* clang-format on */

/* ---- shared parts ---------------------------------------------------------------------------- */

static const struct json_field generic_resource[] = {
    OBJECT("NamedResourceSpec", VALUE("Kind"), VALUE("Value")),
    OBJECT("DiscreteResourceSpec", VALUE("Kind"), VALUE("Value")),
    END,
};

static const struct json_field resources[] = {
    VALUE("NanoCPUs"),
    VALUE("MemoryBytes"),
    VALUE("Pids"),
    { "GenericResources", generic_resource },
    END,
};

static const struct json_field platform[] = { VALUE("Architecture"), VALUE("OS"), END };

static const struct json_field port[] = {
    VALUE("Name"),
    VALUE("Protocol"),
    VALUE("TargetPort"),
    VALUE("PublishedPort"),
    VALUE("PublishMode"),
    VALUE("HostIP"),
    END,
};

static const struct json_field task_spec[] = {
    OBJECT("ContainerSpec", VALUE("Image"), LABELS, VALUE("Hostname"),
           OBJECT("Mounts", VALUE("Type"), VALUE("Source"), VALUE("Target"), VALUE("ReadOnly"))),
    OBJECT("Resources", { "Limits", resources }, { "Reservations", resources }),
    OBJECT("RestartPolicy", VALUE("Condition"), VALUE("Delay"), VALUE("MaxAttempts"),
           VALUE("Window")),
    OBJECT("Placement", VALUE("Constraints"), VALUE("MaxReplicas"), { "Platforms", platform },
           OBJECT("Preferences", OBJECT("Spread", VALUE("SpreadDescriptor")))),
    OBJECT("Networks", VALUE("Target"), VALUE("Aliases")),
    VALUE("ForceUpdate"),
    VALUE("Runtime"),
    END,
};

/* ---- services -------------------------------------------------------------------------------- */

static const struct json_field update_config[] = {
    VALUE("Parallelism"),
    VALUE("Delay"),
    VALUE("FailureAction"),
    VALUE("Monitor"),
    VALUE("MaxFailureRatio"),
    VALUE("Order"),
    END,
};

static const struct json_field endpoint_spec[] = { VALUE("Mode"), { "Ports", port }, END };

static const struct json_field service_spec[] = {
    VALUE("Name"),
    LABELS,
    { "TaskTemplate", task_spec },
    OBJECT("Mode", OBJECT("Replicated", VALUE("Replicas")), VALUE("Global"), VALUE("GlobalJob"),
           OBJECT("ReplicatedJob", VALUE("MaxConcurrent"), VALUE("TotalCompletions"))),
    { "UpdateConfig", update_config },
    { "RollbackConfig", update_config },
    { "EndpointSpec", endpoint_spec },
    END,
};

static const struct json_field service[] = {
    HEAD,
    { "Spec", service_spec },
    OBJECT("Endpoint", { "Spec", endpoint_spec }, { "Ports", port },
           OBJECT("VirtualIPs", VALUE("NetworkID"), VALUE("Addr"), VALUE("IPv6Addr"))),
    OBJECT("UpdateStatus", VALUE("State"), VALUE("StartedAt"), VALUE("CompletedAt"),
           VALUE("AwaitsPromotion")),
    OBJECT("ServiceStatus", VALUE("RunningTasks"), VALUE("DesiredTasks"), VALUE("CompletedTasks")),
    OBJECT("JobStatus", OBJECT("JobIteration", VALUE("Index")), VALUE("LastExecution")),
    OBJECT("CronStatus", VALUE("NextRunAt"), VALUE("LastSuccessAt"),
           OBJECT("Runs", VALUE("State"), VALUE("ScheduledAt"), VALUE("LastScheduledAt"),
                  VALUE("StartedAt"), VALUE("EndedAt"), VALUE("Manual"), VALUE("TimedOut"),
                  VALUE("ExitCode"), OBJECT("JobIteration", VALUE("Index")))),
    VALUE("StoppedAt"),
    END,
};

/* ---- networks -------------------------------------------------------------------------------- */

static const struct json_field subnet[] = { VALUE("Subnet"), VALUE("IPRange"), VALUE("Gateway"),
                                            END };

static const struct json_field network_options[] = {
    VALUE("encrypted"),
    VALUE("com.docker.network.driver.mtu"),
    VALUE("com.docker.network.driver.overlay.vxlanid_list"),
    END,
};

static const struct json_field network[] = {
    VALUE("Name"),
    VALUE("Id"),
    VALUE("Created"),
    VALUE("Scope"),
    VALUE("Driver"),
    VALUE("EnableIPv4"),
    VALUE("EnableIPv6"),
    OBJECT("IPAM", VALUE("Driver"), { "Config", subnet }),
    VALUE("Internal"),
    VALUE("Attachable"),
    VALUE("Ingress"),
    OBJECT("ConfigFrom", VALUE("Network")),
    VALUE("ConfigOnly"),
    { "Options", network_options },
    LABELS,
    OBJECT("Services", OBJECT("*", VALUE("VIP"), VALUE("Ports"),
                              OBJECT("Tasks", VALUE("Name"), VALUE("EndpointID"),
                                     VALUE("EndpointIP"), OBJECT("Info", VALUE("Host IP"))))),
    END,
};

/* ---- tasks ----------------------------------------------------------------------------------- */

static const struct json_field attached_network[] = {
    HEAD,
    OBJECT("Spec", VALUE("Name"), LABELS, OBJECT("DriverConfiguration", VALUE("Name")),
           VALUE("IPv6Enabled"), VALUE("Internal"), VALUE("Attachable"), VALUE("Ingress"),
           VALUE("Scope")),
    OBJECT("DriverState", VALUE("Name"), { "Options", network_options }),
    OBJECT("IPAMOptions", OBJECT("Driver", VALUE("Name")), { "Configs", subnet }),
    END,
};

static const struct json_field task[] = {
    HEAD,
    LABELS,
    { "Spec", task_spec },
    VALUE("ServiceID"),
    VALUE("Slot"),
    VALUE("NodeID"),
    OBJECT("Status", VALUE("Timestamp"), VALUE("State"),
           OBJECT("ContainerStatus", VALUE("ContainerID"), VALUE("PID"), VALUE("ExitCode")),
           OBJECT("PortStatus", { "Ports", port })),
    VALUE("DesiredState"),
    OBJECT("NetworksAttachments", { "Network", attached_network }, VALUE("Addresses"),
           VALUE("IPv6Addresses")),
    { "GenericResources", generic_resource },
    OBJECT("JobIteration", VALUE("Index")),
    END,
};

/* ---- stacks ---------------------------------------------------------------------------------- */

static const struct json_field folder[] = { VALUE("Name"), VALUE("Services"), END };

static const struct json_field stack[] = {
    VALUE("Name"),
    VALUE("Serial"),
    VALUE("State"),
    VALUE("Revision"),
    VALUE("GoodRevision"),
    VALUE("PreviousRevision"),
    VALUE("Modified"),
    OBJECT("Failure", VALUE("Service"), VALUE("TaskID"), VALUE("Hold"), VALUE("HeldBy"),
           VALUE("CompletedSteps"), VALUE("ChangesWork"),
           OBJECT("Withdrawal", VALUE("Service"), VALUE("TaskID"))),
    OBJECT("Revisions", VALUE("Number"), VALUE("Time"), VALUE("Commit"), VALUE("Origin"),
           VALUE("Restores"), VALUE("Result")),
    END,
};

/* ---- the summary ----------------------------------------------------------------------------- */

static const struct json_field summary[] = {
    VALUE("Current"),
    VALUE("Time"),
    OBJECT("Nodes", VALUE("Total"), VALUE("Ready"), VALUE("Disconnected"), VALUE("Down"),
           VALUE("Unknown"), VALUE("Drained"), VALUE("Paused")),
    OBJECT("Managers", VALUE("Total"), VALUE("Quorum"), VALUE("Leader"), VALUE("Reachable"),
           VALUE("Joining"), VALUE("MayFail")),
    OBJECT("FullestDisk", VALUE("NodeID"), VALUE("Hostname"), VALUE("MountPoint"), VALUE("Size"),
           VALUE("Available"), VALUE("UsedPercent"), VALUE("InodesUsedPercent")),
    OBJECT("Services", VALUE("Total"), VALUE("Converged"), VALUE("Stopped"), VALUE("Jobs"),
           OBJECT("Unconverged", VALUE("ID"), VALUE("Name"), VALUE("Stack"), VALUE("RunningTasks"),
                  VALUE("DesiredTasks"), VALUE("UpdateState"), VALUE("AwaitsPromotion"),
                  VALUE("Health"))),
    OBJECT("Stacks", VALUE("Total"),
           OBJECT("States", VALUE("Name"), VALUE("State"), VALUE("Revision"), VALUE("Modified"),
                  VALUE("ChangesWork")),
           OBJECT("Survival", VALUE("Name"), VALUE("Survives"), VALUE("Unwritten"),
                  VALUE("SavedAt"), VALUE("Unsaved"),
                  OBJECT("Causes", VALUE("Kind"), VALUE("Command")))),
    OBJECT("Routes", VALUE("Total"), VALUE("Working"), VALUE("Stopped"),
           OBJECT("Failing", VALUE("Name"), VALUE("ServiceName"), VALUE("Cause"))),
    OBJECT("Backups", VALUE("State"), VALUE("NextRunAt"), VALUE("LastCompleteAt")),
    OBJECT("Alerts", VALUE("Webhooks"), VALUE("Heartbeats")),
    OBJECT("Data", VALUE("IncompleteNodes"), VALUE("Outdated"),
           OBJECT("Items", VALUE("Type"), VALUE("Name"), VALUE("NodeID"), VALUE("Hostname"),
                  VALUE("NodeDown"), VALUE("External"), VALUE("Protection"), VALUE("Replication"),
                  VALUE("SavedAt"), VALUE("BackupFailed"), VALUE("BackupExcluded"),
                  VALUE("Services"), VALUE("Content"), VALUE("Declared"), VALUE("Ended"),
                  VALUE("Unchanged"), VALUE("Volume"))),
    END,
};

/* ---- nodes ----------------------------------------------------------------------------------- */

static const struct json_field node[] = {
    HEAD,
    OBJECT("Spec", VALUE("Name"), LABELS, VALUE("Role"), VALUE("Availability")),
    OBJECT("Description", VALUE("Hostname"), { "Platform", platform }, { "Resources", resources },
           OBJECT("Engine", VALUE("EngineVersion"), LABELS,
                  OBJECT("Plugins", VALUE("Type"), VALUE("Name")))),
    OBJECT(
        "Status", VALUE("State"), VALUE("Addr"),
        OBJECT("Problems", VALUE("Kind"), VALUE("Since"), VALUE("Prevents"), VALUE("NetworkID"))),
    OBJECT("ManagerStatus", VALUE("Leader"), VALUE("Reachability"), VALUE("Addr")),
    END,
};

/* ---- problems -------------------------------------------------------------------------------- */

static const struct json_field problem[] = {
    VALUE("Kind"),
    VALUE("Severity"),
    VALUE("Object"),
    VALUE("ID"),
    VALUE("Name"),
    VALUE("Stack"),
    VALUE("Since"),
    VALUE("Until"),
    VALUE("RunStartedAt"),
    VALUE("Summary"),
    VALUE("Remedy"),
    VALUE("Command"),
    END,
};

static const struct json_field problems[] = {
    { "Problems", problem }, { "Pending", problem }, VALUE("Current"), VALUE("Truncated"), END,
};

/* ---- events, in the format of agent/base/event/swarm.h -------------------------------------------- */

#define CHANGE(name) VALUE(name ".old"), VALUE(name ".new")

static const struct json_field event_line[] = {
    VALUE("index"),
    VALUE("lost"),
    VALUE("live"),
    OBJECT("events", VALUE("type"), VALUE("action"), VALUE("id"), VALUE("time"),
           OBJECT("attributes", VALUE("name"), CHANGE("availability"), CHANGE("role"),
                  CHANGE("state"), CHANGE("problems"), CHANGE("image"), CHANGE("replicas"),
                  CHANGE("stopped"), CHANGE("updatestate"), VALUE("revision"), VALUE("service"))),
    END,
};

/* ---- routes ---------------------------------------------------------------------------------- */

static const char *const none[] = { NULL };

const struct read_only_route read_only_routes[READ_ONLY_ROUTES] = {
    { "/services", NAMES("filters", "status"), NAMES("id", "name", "label", "mode", "runtime"),
      service, NULL },
    { "/services/{id}", NAMES("insertDefaults"), none, service, NULL },
    { "/tasks", NAMES("filters"),
      NAMES("id", "name", "service", "node", "desired-state", "label", "runtime"), task, NULL },
    { "/tasks/{id}", none, none, task, NULL },
    { "/status", none, none, summary, NULL },
    { "/nodes", NAMES("filters"), NAMES("id", "name", "label", "node.label", "role", "membership"),
      node, NULL },
    { "/nodes/{id}", none, none, node, NULL },
    { "/networks", NAMES("filters"),
      NAMES("id", "name", "driver", "scope", "label", "type", "dangling"), network, NULL },
    { "/networks/{id}", NAMES("verbose", "scope"), none, network, NULL },
    { "/stacks", none, none, stack, NULL },
    { "/stacks/{name}", none, none, stack, NULL },
    { "/stacks/folders/{digest}", NAMES("services"), none, folder, NULL },
    { "/problems", none, none, problems, NULL },
    { "/events", NAMES("after"), none, event_line, NAMES("service", "node", "network", "stack") },
};

const struct json_field read_only_error_fields[] = { VALUE("message"), END };
