/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/provision/reboot.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "cli/base/text.h"
#include "common/rules/node/software.h"
#include "common/rules/task_status.h"

/* True if the member at @path is the ID of @node. */
static bool names(const json_t *object, const char *path, const json_t *node)
{
    return js_is(object, path, js_str(node, "ID"));
}

static const char *hostname(const json_t *node)
{
    return js_str(node, "Description.Hostname");
}

static size_t count_managers(const json_t *nodes)
{
    size_t n = 0;

    for (size_t i = 0; i < json_array_size(nodes); i++)
        n += js_get(json_array_get(nodes, i), "ManagerStatus") != NULL;
    return n;
}

__attribute__((format(printf, 2, 3))) static int pending(struct sw_err *err, const char *fmt, ...)
{
    va_list ap;

    err->code = SW_E_DEADLINE;
    va_start(ap, fmt);
    (void)vsnprintf(err->msg, sizeof(err->msg), fmt, ap);
    va_end(ap);
    return REBOOT_PENDING;
}

/* ---- tasks ----------------------------------------------------------------------------------- */

static bool is_job(const json_t *task)
{
    return js_get(task, "JobIteration") != NULL;
}

static bool is_wanted(const json_t *task)
{
    return js_is(task, "DesiredState", "running") || js_is(task, "DesiredState", "ready");
}

static bool runs(const json_t *task)
{
    return js_is(task, "Status.State", "running");
}

/* True from its assignment until its end. */
static bool is_on_its_node(const json_t *task)
{
    return runs(task) || js_is(task, "Status.State", "assigned") ||
           js_is(task, "Status.State", "accepted") || js_is(task, "Status.State", "preparing") ||
           js_is(task, "Status.State", "ready") || js_is(task, "Status.State", "starting");
}

/* Return: the path in reboot_before.slots; release with sw_free(). */
static char *slot_of(const json_t *task)
{
    if (js_int(task, "Slot") == 0)
        return cli_printf("%s.%s", js_str(task, "ServiceID"), js_str(task, "NodeID"));
    return cli_printf("%s.%lld", js_str(task, "ServiceID"), (long long)js_int(task, "Slot"));
}

static bool slot_runs(const struct reboot_cluster *c, const char *slot)
{
    for (size_t i = 0; i < json_array_size(c->tasks); i++) {
        const json_t *task = json_array_get(c->tasks, i);
        SW_CLEANUP(sw_free_ptr) char *own = slot_of(task);

        if (is_wanted(task) && runs(task) && strcmp(own, slot) == 0)
            return true;
    }
    return false;
}

/* A replacement that has no node yet may be waiting for the reboot itself. */
static int check_replacements(const struct reboot_cluster *c, const json_t *node,
                              const struct reboot_before *b, struct sw_err *err)
{
    const json_t *task;
    size_t i;

    json_array_foreach(c->tasks, i, task)
    {
        SW_CLEANUP(sw_free_ptr) char *slot = slot_of(task);
        const char *why = js_str(task, "Status.Err");

        if (!js_bool(b->slots, slot) || !is_wanted(task) || runs(task) ||
            names(task, "NodeID", node) || !is_on_its_node(task))
            continue;
        if (sw_reason_is_dependency(sw_reason_parse(js_str(task, "Status.Reason"))) &&
            slot_runs(c, slot))
            continue; /* the task of an update that waits for a dependency */
        return pending(err, "task %.12s is %s%s%s", js_str(task, "ID"),
                       js_str(task, "Status.State"), *why != '\0' ? ": " : "", why);
    }
    return 0;
}

void reboot_list_staying(const struct reboot_cluster *c, const json_t *node, struct strv *out)
{
    const json_t *task;
    size_t i;

    json_array_foreach(c->tasks, i, task)
    {
        if (names(task, "NodeID", node) && js_int(task, "Slot") != 0 && is_wanted(task) &&
            runs(task) && !strv_has(out, js_str(task, "ServiceID")))
            strv_add(out, js_str(task, "ServiceID"));
    }
}

/* ---- the state before ------------------------------------------------------------------------ */

/* Return: the element for @node in that list of GET /https, or NULL. */
static const json_t *https_entry(const struct reboot_cluster *c, const char *list,
                                 const json_t *node)
{
    const json_t *all = js_get(c->https, list);

    for (size_t i = 0; i < json_array_size(all); i++) {
        if (names(json_array_get(all, i), "NodeID", node))
            return json_array_get(all, i);
    }
    return NULL;
}

void reboot_before_init(struct reboot_before *b, const struct reboot_cluster *c, const json_t *node)
{
    const bool is_resumed = reboot_is_under_way(node);
    const json_t *ports = https_entry(c, "Nodes", node);
    const json_t *proxy = https_entry(c, "Proxies", node);
    /* An earlier run has taken the node out of service, so its state says nothing. */
    const bool should_serve =
        js_get(node, "Reboot") != NULL && js_is(node, "Spec.Availability", "active");
    const json_t *task;
    size_t i;

    *b = (struct reboot_before){
        .boot_id = cli_strdup(js_str(node, is_resumed ? "Reboot.BootID" : "Status.BootID")),
        .slots = json_object(),
        .served_ports = js_is(ports, "Ports", "serving") || should_serve,
        .served_proxy = js_is(proxy, "State", "serving") || should_serve,
    };
    json_array_foreach(c->tasks, i, task)
    {
        SW_CLEANUP(sw_free_ptr) char *slot = slot_of(task);

        if (names(task, "NodeID", node) && is_wanted(task) && !is_job(task) &&
            (runs(task) || is_resumed))
            js_set_bool(b->slots, slot, true);
    }
}

void reboot_before_fini(struct reboot_before *b)
{
    sw_free(b->boot_id);
    json_decref(b->slots);
    *b = (struct reboot_before){ 0 };
}

/* ---- the order ------------------------------------------------------------------------------- */

bool reboot_is_under_way(const json_t *node)
{
    return js_is(node, "Reboot.Stage", "returned") ||
           (js_is(node, "Reboot.Stage", "stopping") && !js_is(node, "Status.State", "ready"));
}

bool reboot_is_local(const json_t *node, const char *boot_id)
{
    return *boot_id != '\0' && js_is(node, "Status.BootID", boot_id);
}

const json_t *reboot_next(const json_t *nodes, const struct strv *pending,
                          const char *local_boot_id)
{
    SW_CLEANUP(strv_fini) struct strv others = { 0 };
    const json_t *node;
    size_t i;

    json_array_foreach(nodes, i, node)
    {
        if (!strv_has(pending, js_str(node, "ID")) || reboot_is_local(node, local_boot_id))
            continue;
        if (js_get(node, "Reboot") != NULL)
            return node;
        strv_add(&others, js_str(node, "ID"));
    }
    return rollout_next(nodes, others.n > 0 ? &others : pending);
}

/* ---- refusals and warnings ------------------------------------------------------------------- */

static int check_kernel(const json_t *node, const json_t *volume, struct strv *warnings,
                        struct sw_err *err)
{
    const json_t *has_drbd = js_get(node, "Description.Software.NextKernelDRBD");
    const char *kernel = js_str(node, "Description.Software.NextKernel");

    if (json_is_false(has_drbd))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "its next kernel%s%s has no module drbd, which volume %s needs: run "
                          "'" SW_INSTALL_COMMAND "'",
                          *kernel != '\0' ? " " : "", kernel, js_str(volume, "Name"));
    if (has_drbd == NULL)
        strv_add(warnings, "it is not known whether its next kernel has the module drbd");
    return 0;
}

/* The volume would fail over to a node that takes no tasks. */
static int check_standby(const struct reboot_cluster *c, const json_t *volume, struct sw_err *err)
{
    const json_t *standby = rollout_find(c->nodes, js_str(volume, "Standby.NodeID"));

    if (standby == NULL || js_is(standby, "Spec.Availability", "active") ||
        js_is(volume, "State", "pinned"))
        return 0;
    return sw_err_set(err, SW_E_PRECONDITION,
                      "volume %s cannot be handed over, because its standby is drained or paused: "
                      "make %s active",
                      js_str(volume, "Name"), hostname(standby));
}

static int check_volumes(const struct reboot_cluster *c, const json_t *node, struct strv *warnings,
                         struct sw_err *err)
{
    const json_t *used = NULL;
    const json_t *volume;
    size_t i;

    json_array_foreach(c->volumes, i, volume)
    {
        if (js_is(volume, "State", "orphaned"))
            continue;
        if (names(volume, "Primary.NodeID", node) && check_standby(c, volume, err) < 0)
            return err->code;
        if (names(volume, "Primary.NodeID", node) || names(volume, "Standby.NodeID", node))
            used = volume;
    }
    return used != NULL ? check_kernel(node, used, warnings, err) : 0;
}

static bool has_last_proxy(const struct reboot_cluster *c, const json_t *node)
{
    const json_t *proxy;
    bool found = false;
    size_t i;

    json_array_foreach(js_get(c->https, "Proxies"), i, proxy)
    {
        if (!js_is(proxy, "State", "serving") && !js_is(proxy, "State", "updating"))
            continue;
        if (!names(proxy, "NodeID", node))
            return false;
        found = true;
    }
    return found;
}

static bool has_worker_for_proxy(const struct reboot_cluster *c)
{
    const json_t *node;
    size_t i;

    json_array_foreach(c->nodes, i, node)
    {
        if (js_is(node, "Spec.Role", "worker") && js_is(node, "Status.State", "ready") &&
            js_is(node, "Spec.Availability", "active") && https_entry(c, "Proxies", node) == NULL)
            return true;
    }
    return false;
}

int reboot_check_allowed(const struct reboot_cluster *c, const json_t *node, struct strv *warnings,
                         struct sw_err *err)
{
    int r;

    /* While one manager is down, rebooting another keeps the quorum only with five or more managers.
     * With fewer, the advice is therefore limited to the workers. */
    if (!js_is(node, "Status.State", "ready"))
        return sw_err_set(
            err, SW_E_PRECONDITION, "its state is \"%s\": repair or remove it, or name only the %s",
            js_str(node, "Status.State"),
            js_get(node, "ManagerStatus") != NULL && count_managers(c->nodes) < 5 ? "workers"
                                                                                  : "other nodes");
    if (*js_str(node, "Status.BootID") == '\0')
        return sw_err_set(
            err, SW_E_PRECONDITION,
            "its boot ID is not known, so the end of its reboot could not be detected");
    r = rollout_check_quorum(c->nodes, node, err);
    if (r < 0)
        return r;
    if (r == ROLLOUT_PAUSES)
        strv_take(warnings,
                  cli_printf("it is %s, so the swarm has no leader until it is back: the other "
                             "nodes' tasks keep running, except for exclusive ones and those with "
                             "a replicated volume that has a copy here",
                             count_managers(c->nodes) == 1 ? "the only manager"
                                                           : "one of only two managers"));
    if (has_last_proxy(c, node))
        strv_take(
            warnings,
            cli_printf(
                "it has the only running HTTPS proxy, so no route is served until it is back%s",
                has_worker_for_proxy(c) ? ": to add one, give a worker the label swarm.https=true"
                                        : ""));
    return check_volumes(c, node, warnings, err);
}

/* ---- before the reboot ----------------------------------------------------------------------- */

static bool has_ended(const json_t *operation)
{
    return js_is(operation, "Stage", "complete") || js_is(operation, "Stage", "aborted") ||
           js_is(operation, "Stage", "failed");
}

/* Such a volume may be unable to move or fail over, and a reboot makes its comparison begin again. */
static int check_verified(const struct reboot_cluster *c, const json_t *node, struct sw_err *err)
{
    const json_t *volume;
    size_t i;

    json_array_foreach(c->volumes, i, volume)
    {
        const char *next = js_str(volume, "NextStep");

        if (js_is(volume, "State", "unverified") &&
            (names(volume, "Primary.NodeID", node) || names(volume, "Standby.NodeID", node)))
            return pending(err, "volume %s is unverified until its copies have been compared%s%s",
                           js_str(volume, "Name"), *next != '\0' ? ": " : "", next);
    }
    return 0;
}

int reboot_check_idle(const struct reboot_cluster *c, const json_t *node,
                      const struct reboot_before *b, struct sw_err *err)
{
    const json_t *each;
    size_t i;

    (void)b;
    json_array_foreach(c->nodes, i, each)
    {
        if (each != node && js_get(each, "Reboot") != NULL)
            return pending(err, "node %s is being rebooted", hostname(each));
    }
    if (js_is(c->backups, "State", "running"))
        return pending(err, "a backup is running");
    json_array_foreach(c->restores, i, each)
    {
        if (!has_ended(each))
            return pending(err, "a volume is being restored");
    }
    /* A change of the leader interrupts the moves of other nodes too. */
    json_array_foreach(c->moves, i, each)
    {
        if (!has_ended(each))
            return pending(err, "volume %s is being moved",
                           js_text(json_array_get(js_get(each, "Volumes"), 0)));
    }
    return check_verified(c, node, err);
}

static int check_tasks_ended(const struct reboot_cluster *c, const json_t *node, struct sw_err *err)
{
    const json_t *task;
    size_t i;

    json_array_foreach(c->tasks, i, task)
    {
        if (!names(task, "NodeID", node) || !is_on_its_node(task))
            continue;
        if (is_job(task))
            return pending(err, "task %.12s of a job is running", js_str(task, "ID"));
        if (!is_wanted(task))
            return pending(err, "tasks are stopping");
    }
    return 0;
}

static int check_handed_over(const struct reboot_cluster *c, const json_t *node, struct sw_err *err)
{
    const json_t *each;
    size_t i;

    if (js_bool(node, "ManagerStatus.Leader") && count_managers(c->nodes) > 2)
        return pending(err, "it is still the leader");
    json_array_foreach(c->volumes, i, each)
    {
        const char *why = js_str(each, "MoveError");

        if (names(each, "Primary.NodeID", node) && !js_bool(each, "StaysForReboot") &&
            !js_is(each, "State", "orphaned"))
            return pending(err, "volume %s has not been handed over%s%s", js_str(each, "Name"),
                           *why != '\0' ? ": " : "", why);
    }
    /* An address that no other node can hold has a problem, and stays. */
    json_array_foreach(c->addresses, i, each)
    {
        if (js_is(each, "Problem", "") &&
            (js_is(each, "State", "pending") ||
             (js_is(each, "State", "active") && names(each, "Holder.NodeID", node))))
            return pending(err, "address %s has not been handed over", js_str(each, "Address"));
    }
    return 0;
}

int reboot_check_prepared(const struct reboot_cluster *c, const json_t *node,
                          const struct reboot_before *b, struct sw_err *err)
{
    if (js_get(node, "Reboot") == NULL)
        return sw_err_set(err, SW_E_PRECONDITION, "its reboot has expired or was canceled");
    if (!js_is(node, "Reboot.Error", ""))
        return sw_err_set(err, SW_E_PRECONDITION, "%s: see 'swarm service why'",
                          js_str(node, "Reboot.Error"));
    if (!js_is(node, "Status.BootID", b->boot_id))
        return sw_err_set(err, SW_E_PRECONDITION, "something else has rebooted it");
    if (!js_is(node, "Status.State", "ready"))
        return pending(err, "its state is \"%s\"", js_str(node, "Status.State"));
    if (js_is(node, "Reboot.Stage", "preparing"))
        return pending(err, "tasks are moving to other nodes");
    if (check_tasks_ended(c, node, err) != 0 || check_verified(c, node, err) != 0 ||
        check_handed_over(c, node, err) != 0 || check_replacements(c, node, b, err) != 0)
        return REBOOT_PENDING;
    return reboot_check_idle(c, node, b, err);
}

/* ---- after the reboot ------------------------------------------------------------------------ */

int reboot_check_returned(const struct reboot_cluster *c, const json_t *node,
                          const struct reboot_before *b, struct sw_err *err)
{
    (void)c;
    if (!js_is(node, "Status.BootID", b->boot_id))
        return rollout_check_node(node, NULL, err) < 0 ? REBOOT_PENDING : 0;
    if (!js_is(node, "Status.State", "ready"))
        return pending(err, "it has not returned");
    /* The leader removes the record of a node that goes on running. */
    if (js_get(node, "Reboot") == NULL)
        return sw_err_set(err, SW_E_PRECONDITION, "it has not rebooted: its boot ID is unchanged");
    return pending(err, "it has not shut down");
}

int reboot_check_serving(const struct reboot_cluster *c, const json_t *node,
                         const struct reboot_before *b, struct sw_err *err)
{
    const json_t *ports = https_entry(c, "Nodes", node);
    const json_t *proxy = https_entry(c, "Proxies", node);
    int r = reboot_check_returned(c, node, b, err);

    if (r != 0)
        return r;
    if (c->waiting[0] != '\0')
        return pending(err, "%s", c->waiting);
    if (b->served_proxy && proxy != NULL && !js_is(proxy, "State", "serving"))
        return pending(err, "the state of its proxy is \"%s\"", js_str(proxy, "State"));
    if (b->served_ports && ports != NULL && !js_is(ports, "Ports", "serving") &&
        !js_is(ports, "Ports", "unused") && !json_is_false(js_get(ports, "Checked")))
        return pending(err, "it does not serve ports 80 and 443%s%s",
                       js_is(ports, "Error", "") ? "" : ": ", js_str(ports, "Error"));
    return 0;
}
