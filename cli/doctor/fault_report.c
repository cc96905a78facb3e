/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/fault_report.h"

#include <string.h>

#include "cli/base/text.h"
#include "cli/doctor/doctor.h"
#include "cli/doctor/judge.h"
#include "cli/doctor/redact.h"
#include "common/base/macro.h"

/* The allow-list. A path passes through arrays, and selects everything below its end. Before adding
 * a field, ask whether a user could put a password into it. */
static const struct {
    const char *object;
    const char *copied;   /* paths below @object, separated by spaces */
    const char *redacted; /* likewise; their strings pass through redact() */
} fields[] = {
    { "Client", "Version Time", "" },
    { "Missing", "What Reason", "Error" },
    { "Doctor", "Status NodesChecked", "" },
    { "Doctor.Findings", "Severity Check Summary Command Nodes.Hostname", "Detail Nodes.Detail" },
    { "Doctor.Unchecked", "Check Summary Nodes.Hostname", "Detail Nodes.Detail" },
    { "Problems",
      "Current Truncated Problems.Kind Problems.ID Problems.Since Pending.Kind Pending.ID "
      "Pending.Since",
      "" },
    { "Info",
      "Name ServerVersion KernelVersion OperatingSystem Architecture NCPU MemTotal Driver "
      "CgroupVersion LoggingDriver SecurityOptions Containers ContainersRunning Images",
      "Warnings" },
    { "Info.Swarm", "NodeID NodeAddr LocalNodeState ControlAvailable RemoteManagers Nodes Managers",
      "Error" },
    { "Info.Swarm.Cluster",
      "ID CreatedAt RootRotationInProgress DefaultAddrPool SubnetSize DataPathPort Spec.Raft "
      "Spec.Orchestration Spec.Dispatcher Spec.EncryptionConfig.AutoLockManagers",
      "" },
    { "Nodes", "ID CreatedAt Spec.Role Spec.Availability Clock", "" },
    { "Nodes.Description",
      "Hostname Platform Resources.NanoCPUs Resources.MemoryBytes Engine.EngineVersion", "" },
    { "Nodes.Status", "State Addr Problems.Kind Problems.Since",
      "Message DrainError Problems.Message" },
    { "Nodes.ManagerStatus", "Leader Reachability Addr", "Message" },
    { "Nodes.Facts", "Version Time Swarm.Interface Network.Chains Details.Kernel Details.System",
      "Swarm Problems Machine Network Connections Overlay VXLAN Details.Log" },
    { "Services",
      "ID Version CreatedAt UpdatedAt StoppedAt Spec.Name Spec.Mode Spec.UpdateConfig "
      "Spec.RollbackConfig Endpoint UpdateStatus.State",
      "UpdateStatus ServiceStatus" },
    { "Services.Spec.TaskTemplate",
      "Resources RestartPolicy Networks.Target Placement.MaxReplicas LogDriver.Name", "" },
    { "Services.Spec.TaskTemplate.ContainerSpec",
      "Image Init ReadOnly StopGracePeriod CapabilityAdd CapabilityDrop Mounts.Type Mounts.Target "
      "Mounts.ReadOnly Mounts.VolumeOptions.DriverConfig.Name Healthcheck.Interval "
      "Healthcheck.Timeout Healthcheck.Retries Healthcheck.StartPeriod",
      "" },
    { "Tasks", "ID ServiceID Slot NodeID CreatedAt DesiredState NetworksAttachments.Addresses",
      "" },
    { "Tasks.Status", "Timestamp State ContainerStatus.ContainerID ContainerStatus.ExitCode",
      "Message Err" },
    { "Networks",
      "Id Name Scope Driver Internal Attachable Ingress EnableIPv6 IPAM.Config.Subnet "
      "IPAM.Config.Gateway Options.encrypted",
      "" },
    { "Containers", "Id Names Image Created State Status Ports HostConfig.NetworkMode", "" },
    { "Volumes", "Name Driver Status.Role Status.Peer", "" },
    { "ReplicatedVolumes",
      "Name ID State Epoch Size Used Capacity Services Frozen NearlyFull Resizing SyncedPercent "
      "DifferingBlocks LowDiskSpace ConvertingTo MovingTo.NodeID MovingTo.Hostname",
      "Unavailable Degraded MoveError ConversionError NextStep Incident" },
    { "ReplicatedVolumes.Primary", "NodeID Hostname", "Error" },
    { "ReplicatedVolumes.Standby", "NodeID Hostname", "Error" },
    { "VolumeMoves",
      "ID Stage Volumes Services Source.Hostname Target.Hostname Drain MaxPause Size StartedAt "
      "UpdatedAt PausedAt ResumedAt",
      "Error Progress" },
    { "VolumeRestores", "ID Stage Node StartedAt Volumes.Name Volumes.SavedAt Volumes.Kept",
      "Backup Notes Error" },
    { "Backups", "State Cron Keep Timeout NodeID Hostname NextRunAt LastCompleteAt ProblemSince",
      "Problem" },
    { "Backups.LastBackup", "ID State CreatedAt Duration", "" },
    { "Backups.Volumes", "Name NodeID Hostname SavedAt ByLabel", "Error Excluded" },
    { "Restore", "BackupID Finished Generation Held", "Problem" },
    { "Restore.Nodes", "NodeID Hostname Manager Target.NodeID Target.Hostname", "" },
    { "Restore.Volumes", "Name NodeID Generation TargetName Target.NodeID Target.Hostname", "" },
    { "Restore.Missing", "Name Hostname", "Reason" },
    { "Addresses",
      "Address State Interface Hook CreatedAt UpdatedAt Holder.NodeID Holder.Hostname "
      "Standbys.NodeID Standbys.Hostname",
      "Problem" },
    { "Addresses.Failures", "NodeID Hostname", "Error" },
    { "HTTPS", "Enabled HostIPs TrustedProxies AccessLog", "Warnings" },
    { "HTTPS.Proxies", "NodeID Hostname State", "Error" },
    /* The names of routes and certificates are left out, because they come from labels. */
    { "Routes", "ServiceID ServiceName TLS Port ServingTasks DesiredTasks ExpiresAt Cause",
      "Problem" },
    { "Certificates", "State Source NotBefore NotAfter RenewAt NextAttemptAt Failures",
      "LastError Problem" },
};

/* The values below these members, at any depth of the facts, are also removed from messages. */
static const char *const confidential[] = { "Args",   "Command", "DriverOpts", "Env",
                                            "Labels", "Options", "Test" };

static bool is_confidential(const char *key)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(confidential); i++)
        if (strcmp(key, confidential[i]) == 0)
            return true;
    return false;
}

static void deny_values(struct redactor *r, json_t *value, bool denied)
{
    const char *key;
    json_t *item;
    size_t i;

    if (denied && json_is_string(value))
        redactor_deny(r, json_string_value(value));
    json_array_foreach(value, i, item) deny_values(r, item, denied);
    json_object_foreach(value, key, item) deny_values(r, item, denied || is_confidential(key));
}

/* Return: a copy of @facts without the labels and the names of hosts and webhooks that problems
 * have, because a short one could pass for a word of our messages. Release with json_decref(). */
static json_t *without_private_names(json_t *facts)
{
    json_t *copy = json_copy(facts);
    json_t *list, *problem;
    const char *key;
    size_t i;

    if (js_get(facts, "Problems") != NULL)
        js_set(copy, "Problems", json_deep_copy(js_get(facts, "Problems")));
    json_object_foreach(js_get(copy, "Problems"), key, list)
    {
        json_array_foreach(list, i, problem)
        {
            (void)json_object_del(problem, "Command"); /* its words are not confidential */
            (void)json_object_del(problem, "Summary");
            if (js_is(problem, "Object", "host") || js_is(problem, "Object", "webhook"))
                (void)json_object_del(problem, "Name");
            if (js_is(problem, "Object", "webhook") || js_is(problem, "Kind", "node-left"))
                (void)json_object_del(problem, "Detail");
        }
    }
    return copy;
}

/* ---- copying --------------------------------------------------------------------------------- */

struct copy {
    struct redactor *redactor;
    bool redacts; /* otherwise the copied strings become allowed names */
};

static json_t *copy_string(const struct copy *c, const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *redacted = c->redacts ? redact(c->redactor, text) : NULL;

    if (redacted == NULL && strchr(text, ' ') == NULL)
        redactor_allow(c->redactor, text);
    return report_text(redacted != NULL ? redacted : text);
}

/* Adds what @path selects in @from to @to, which is the copy of @from so far, or NULL. The empty
 * path selects everything. Return: the copy, as a new reference; NULL if it is still empty. */
static json_t *copy_path(const struct copy *c, json_t *from, json_t *to, const char *path)
{
    size_t len = strcspn(path, "."), i;
    const char *key;
    json_t *item;

    json_incref(to);
    if (json_is_array(from)) {
        to = to != NULL ? to : json_array();
        json_array_foreach(from, i, item)
        {
            json_t *before = json_array_get(to, i);

            if (before == NULL)
                json_array_append_new(to, json_null());
            json_array_set_new(to, i,
                               copy_path(c, item, json_is_null(before) ? NULL : before, path));
        }
    } else if (json_is_object(from)) {
        to = to != NULL ? to : json_object();
        json_object_foreach(from, key, item)
        {
            if (len == 0 || (strncmp(key, path, len) == 0 && key[len] == '\0'))
                json_object_set_new(
                    to, key,
                    copy_path(c, item, json_object_get(to, key), path + len + (path[len] == '.')));
        }
    } else if (to == NULL && len == 0) {
        to = json_is_string(from) ? copy_string(c, json_string_value(from)) : json_incref(from);
    }
    return to;
}

static void copy_fields(const struct copy *c, json_t *from, json_t *to)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(fields); i++) {
        SW_CLEANUP(strv_fini) struct strv names = { 0 };

        text_split(c->redacts ? fields[i].redacted : fields[i].copied, ' ', &names);
        for (size_t k = 0; k < names.n && names.v[k][0] != '\0'; k++) {
            SW_CLEANUP(sw_free_ptr) char *path = cli_printf("%s.%s", fields[i].object, names.v[k]);

            json_decref(copy_path(c, from, to, path));
        }
    }
}

/* ---- what is missing ------------------------------------------------------------------------- */

#define RUN_THERE ": run 'swarm doctor --local --report FILE' there"

static void add_missing(json_t *list, const char *what, const char *reason, const char *error)
{
    json_array_append_new(list, json_pack("{s:s,s:s,s:s*}", "What", what, "Reason", reason, "Error",
                                          *error != '\0' ? error : NULL));
}

/* Return: NULL if nothing is missing. */
static const char *why_incomplete(const json_t *facts, const json_t *node)
{
    const json_t *details = js_get(node, "Facts.Details");

    if (js_get(facts, "Daemon") != NULL)
        return "its daemon could not be reached";
    if (js_len(details, "Log") > 0)
        return NULL;
    if (node_is_down(node))
        return "it is down or disconnected" RUN_THERE;
    if (js_is(node, "Reason", "failed") || js_get(details, "Error") != NULL)
        return "the request for its log and system state failed";
    if (details == NULL)
        return "it or the leader runs a version that cannot send the log and system state";
    if (js_bool(details, "Restricted"))
        return "its policy withholds the log and system state" RUN_THERE;
    return "its log is empty, or is neither in the journal nor in a file";
}

static json_t *list_missing(const json_t *facts, const json_t *nodes)
{
    json_t *list = json_array();
    const char *key;
    json_t *item;
    size_t i;

    json_array_foreach(nodes, i, item)
    {
        const char *reason = why_incomplete(facts, item);

        if (reason != NULL)
            add_missing(
                list, node_name(item), reason,
                js_str(item, js_get(item, "Error") != NULL ? "Error" : "Facts.Details.Error"));
    }
    if (js_get(facts, "ClusterError") != NULL)
        add_missing(list, "other nodes", "only a manager with a leader can ask them" RUN_THERE,
                    js_str(facts, "ClusterError"));
    json_object_foreach(js_get(facts, "Errors"), key, item)
        add_missing(list, key, "the request failed", js_text(item));
    return list;
}

json_t *fault_report_new(json_t *facts)
{
    json_auto_t *shown = without_private_names(facts);
    SW_CLEANUP(redactor_free_ptr) struct redactor *r = redactor_new();
    json_auto_t *source = json_object();
    json_t *nodes = js_arr(source, "Nodes");
    json_t *report = json_object();
    json_t *node;
    size_t i;

    json_array_foreach(js_get(facts, "Nodes"), i, node)
    {
        redactor_allow(r, js_str(node, "ID"));
        redactor_allow(r, node_name(node));
        if (js_bool(node, "Selected"))
            json_array_append(nodes, node);
    }
    js_set(source, "Missing", list_missing(facts, nodes));
    js_set(source, "Doctor", doctor_judge(shown));
    json_object_update_missing(source, shown);
    deny_values(r, shown, false);
    copy_fields(&(struct copy){ r, false }, source, report);
    copy_fields(&(struct copy){ r, true }, source, report);
    return report;
}
