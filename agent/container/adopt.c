/* SPDX-License-Identifier: Apache-2.0
 * adopt.c - adoption: finding the state of the recorded containers after a restart of swarmd.
 *
 * The steps are: container_adopt() for each record; wait until every shim has reported a state;
 * net_readopt() for the living containers; remove sandboxes and bundles without a record; call
 * done().
 *
 * Owners get no callbacks during adoption, so they begin with the final stages. */
#include <dirent.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "agent/container/ctr_priv.h"
#include "agent/container/publish.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"

#define SETTLE_MS 3000 /* how long shims may take to answer before a warning is logged */
/* A shim reports "started" right after "created". If nothing follows within this time, the
 * container has not been started. */
#define QUIET_MS 50
/* A shim that says nothing, perhaps because a disk takes no log for a while, is waited for: not
 * longer than the managers wait for the node, nor than an order does that came meanwhile. */
#define SILENT_MS 5000

struct adoption {
    struct ctr_table *table; /* NULL if the table was freed while net_readopt() was pending */
    struct sw_timer settle;
    size_t n;
    int64_t began_ns;
    bool late; /* SETTLE_MS are over */
    bool finalized;
    bool readopting; /* net_readopt() has not called done() yet */
    void (*done)(void *arg);
    void *arg;
};

void adoption_free(struct ctr_table *table)
{
    struct adoption *a = table->adoption;

    if (a == NULL)
        return;
    sw_timer_fini(&a->settle);
    table->adoption = NULL;
    a->table = NULL;
    if (!a->readopting)
        sw_free(a);
}

/* ---- sandboxes and bundles without a record -------------------------------------------------- */

static bool is_known(const char *id, void *data)
{
    struct ctr_table *table = data;

    return ctr_table_find(table, id) != NULL ||
           (table->o.is_other_sandbox != NULL && table->o.is_other_sandbox(table->o.arg, id));
}

static void on_orphan_removed(int status, const struct sw_err *err, void *data)
{
    (void)status;
    (void)err;
    (void)data;
}

/* Directories that no row mentions: a crash between making one and writing its row. */
static void sweep_bundles(struct ctr_table *table)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s/containers", table->data_dir);
    DIR *d = opendir(dir);
    const struct dirent *e;

    while (d != NULL && (e = readdir(d)) != NULL) {
        SW_CLEANUP(sw_free_ptr) char *bundle = NULL;
        struct sw_err err;

        if (strlen(e->d_name) != CONTAINER_ID_CHARS || is_known(e->d_name, table))
            continue;
        bundle = sw_asprintf("%s/%s", dir, e->d_name);
        if (container_remove(table->o.host, e->d_name, bundle, on_orphan_removed, NULL, &err) < 0)
            log_warn("left-over container=%.12s: %s", e->d_name, err.msg);
    }
    if (d != NULL)
        (void)closedir(d);
}

static void on_swept(unsigned ended, void *data)
{
    (void)data;
    if (ended > 0)
        log_info("killed containers that have no record count=%u", ended);
}

static void sweep(struct ctr_table *table)
{
    struct sw_err err;

    if (table->incomplete)
        return;
    if (container_host_sweep(table->o.host, is_known, on_swept, table, &err) < 0)
        log_warn("sweep of containers: %s", err.msg);
    sweep_bundles(table);
}

/* ---- completion ------------------------------------------------------------------------------ */

static void finish_network(struct ctr *ctr)
{
    if (ctr->stage == CTR_DEAD && ctr->network != CTR_NETWORK_NONE) {
        /* It exited during net_readopt(). Adoption emits no events, so this is not ctr_detach(). */
        ctr->network = CTR_NETWORK_NONE;
        net_detach(ctr->table->o.net, ctr->id, NULL, NULL);
    } else if (ctr->stage == CTR_RUNNING && ctr->network == CTR_NETWORK_LOST) {
        ctr_rejoin_start(ctr);
    } else if (ctr->stage == CTR_PREPARED && ctr->network != CTR_NETWORK_ATTACHED) {
        publish_end(ctr->container); /* the start binds its IPv6 ports again */
    }
}

static void finish(void *arg)
{
    struct adoption *a = arg;
    struct ctr_table *table = a->table;
    void (*done)(void *arg) = a->done;
    void *done_arg = a->arg;

    a->readopting = false;
    if (table == NULL) {
        sw_free(a);
        return;
    }
    sw_list_each(l, &table->list)
    {
        struct ctr *ctr = sw_list_entry(l, struct ctr, link);

        if (ctr->work != CTR_WORK_ADOPT)
            continue; /* created during adoption */
        ctr->work = CTR_WORK_NONE;
        ctr->pid = ctr->container != NULL ? (int)container_pid(ctr->container) : 0;
        ctr_restore_run(ctr);
        finish_network(ctr);
        ctr_connects_resume(ctr);
        if (ctr->stage == CTR_RUNNING || ctr->stage == CTR_DEAD)
            ctr_log_forward_resume(ctr);
        if (ctr->stage == CTR_RUNNING)
            ctr_health_start(ctr);
        /* A PREPARED container may have been in the middle of a restart. */
        else if (ctr->stage == CTR_DEAD || ctr->stage == CTR_PREPARED)
            ctr_restart_ended(ctr, true);
    }
    sweep(table);
    ctr_table_recover_mounts(table);
    adoption_free(table);
    done(done_arg);
}

/* ---- network --------------------------------------------------------------------------------- */

static void on_each(void *arg, const char *container_id, const struct net_result *r,
                    const struct sw_err *err)
{
    struct adoption *a = arg;
    struct ctr *ctr = a->table != NULL ? ctr_table_find(a->table, container_id) : NULL;
    struct sw_err local;

    if (ctr == NULL)
        return;
    if (err->code != 0)
        ctr->network = CTR_NETWORK_LOST;
    /* The previous swarmd may have exited between attaching the network and writing these files. */
    else if (ctr->stage == CTR_PREPARED &&
             ctr_write_net_files(ctr, r->hosts, r->resolv_conf, &local) < 0)
        log_warn("hosts and resolver of container=%.12s: %s", ctr->id, local.msg);
    if (err->code == 0 && ctr->container != NULL)
        publish_mesh(ctr->container, r);
}

/* With ports_at_start, a PREPARED container has a network only if a start was interrupted, and then
 * its record has ports. Under a restart policy those may be left from an earlier run, so the start
 * attaches it again. The start also does that for a container without interfaces, whose hosts file
 * may not have been written. */
static bool has_network(const struct ctr *ctr)
{
    const Swarm__V1__ContainerConfig *spec = ctr_spec(ctr);

    if (ctr->stage != CTR_PREPARED)
        return ctr->stage == CTR_RUNNING;
    return !ctr_has_no_interfaces(ctr) &&
           (!spec->ports_at_start || (ctr->record->n_ports > 0 && spec->restart == NULL));
}

static void readopt_network(struct adoption *a)
{
    struct ctr_attach *attach = sw_calloc(a->n + 1, sizeof(*attach));
    struct net_attach *list = sw_calloc(a->n + 1, sizeof(*list));
    struct sw_err err;
    size_t n = 0;

    a->readopting = true;
    sw_list_each(l, &a->table->list)
    {
        struct ctr *ctr = sw_list_entry(l, struct ctr, link);

        if (ctr->work != CTR_WORK_ADOPT || ctr->network == CTR_NETWORK_NONE ||
            ctr_has_no_interfaces(ctr))
            continue;
        ctr_attach_current(ctr,
                           &attach[n]); /* with the ports that were chosen when it was attached */
        list[n] = attach[n].a;
        n++;
    }
    if (net_readopt(a->table->o.net, list, n, on_each, finish, a, &err) < 0) {
        log_error("cannot adopt the networks of running containers: %s", err.msg);
        finish(a);
    }
    for (size_t i = 0; i < n; i++)
        ctr_attach_fini(&attach[i]);
    sw_free(attach);
    sw_free(list);
}

/* ---- containers ------------------------------------------------------------------------------ */

static void mark_lost(struct ctr *ctr)
{
    ctr->exit.code = CONTAINER_EXIT_LOST;
    ctr_go(ctr, CTR_DEAD);
}

/* Makes the stage final. */
static void finalize_stage(struct ctr *ctr)
{
    struct sw_err err;

    if (ctr->work != CTR_WORK_ADOPT)
        return;
    if (ctr->stage == CTR_ADOPTING && container_state(ctr->container) == CONTAINER_CREATED) {
        ctr_go(ctr, CTR_PREPARED);
    } else if (ctr->stage == CTR_ADOPTING) {
        /* The shim has not answered. The container must not run beside its replacement. */
        (void)container_stop(ctr->container, SIGKILL, 0, &err);
        mark_lost(ctr);
    }
    if (has_network(ctr))
        ctr->network = CTR_NETWORK_ATTACHED;
}

static void try_finalize(struct adoption *a, bool timed_out)
{
    if (a->finalized)
        return;
    sw_list_each(l, &a->table->list)
    {
        if (!timed_out && sw_list_entry(l, struct ctr, link)->stage == CTR_ADOPTING)
            return;
    }
    a->finalized = true;
    sw_timer_stop(&a->settle);
    sw_list_each(l, &a->table->list) finalize_stage(sw_list_entry(l, struct ctr, link));
    readopt_network(a);
}

static void on_settle(void *arg)
{
    struct adoption *a = arg;
    int64_t left_ms = SETTLE_MS - (sw_mono_ns() - a->began_ns) / SW_NS_PER_MS;
    size_t silent = 0;

    sw_list_each(l, &a->table->list)
    {
        struct ctr *ctr = sw_list_entry(l, struct ctr, link);

        if (a->late)
            break;
        if (ctr->stage != CTR_ADOPTING)
            continue;
        if (container_state(ctr->container) == CONTAINER_CREATED)
            ctr_go(ctr, CTR_PREPARED);
        else
            silent++;
    }
    if (silent > 0 && left_ms > 0 && !a->late) {
        sw_timer_start(&a->settle, (uint64_t)left_ms);
        return;
    }
    a->late = true;
    if (silent == 0) {
        try_finalize(a, true);
        return;
    }
    log_warn("shims that do not answer yet count=%zu", silent);
    sw_timer_start(&a->settle, SILENT_MS);
}

void ctr_adopt_created(struct ctr *ctr)
{
    sw_timer_start(&ctr->table->adoption->settle, QUIET_MS);
}

bool ctr_adopt_started(struct ctr *ctr)
{
    struct adoption *a = ctr->table->adoption;

    if (a->finalized)
        return false;
    ctr_go(ctr, CTR_RUNNING);
    try_finalize(a, false);
    return true;
}

void ctr_adopt_ended(struct ctr *ctr)
{
    if (ctr->stage != CTR_DEAD)
        ctr_go(ctr, CTR_DEAD);
    try_finalize(ctr->table->adoption, false);
}

static void adopt_one(struct ctr *ctr)
{
    SW_CLEANUP(sw_free_ptr) char *bundle = ctr_bundle(ctr);
    const struct container_events e = ctr_sandbox_events(ctr);
    struct sw_err err;

    ctr->created_ns = ctr_created_at(bundle);
    if (container_adopt(&ctr->container, ctr->table->o.host, ctr->id, bundle, &e, &err) == 0)
        return;
    if (err.code != SW_E_NOT_FOUND)
        log_warn("container=%.12s cannot be adopted: %s", ctr->id, err.msg);
    mark_lost(ctr);
}

/* A container is unclaimed if it belonged to a build step, or if no task's row names it. */
static void drop_unclaimed(struct ctr_table *table)
{
    sw_list_each_safe(l, &table->list)
    {
        struct ctr *ctr = sw_list_entry(l, struct ctr, link);

        if (ctr_is_claimed(ctr) || ctr_spec(ctr)->owner[0] == '\0')
            continue;
        if (!table->incomplete)
            (void)records_erase(&table->records, ctr->id);
        ctr_free(ctr);
    }
}

void ctr_table_start(struct ctr_table *table, bool complete, void (*done)(void *arg), void *arg)
{
    struct adoption *a = sw_calloc(1, sizeof(*a));
    bool waiting = false; /* some shim has yet to answer */

    sw_timer_init(&a->settle, table->o.loop, on_settle, a);
    a->table = table;
    a->done = done;
    a->arg = arg;
    a->began_ns = sw_mono_ns();
    table->adoption = a;
    table->incomplete |= !complete;
    drop_unclaimed(table);
    sw_list_each(l, &table->list)
    {
        struct ctr *ctr = sw_list_entry(l, struct ctr, link);

        ctr_find_volumes(ctr);
        adopt_one(ctr);
        waiting |= ctr->stage == CTR_ADOPTING;
        a->n++;
    }
    if (a->n > 0)
        log_info("adopting containers count=%zu", a->n);
    sw_timer_start(&a->settle, waiting ? SETTLE_MS : 0);
    /* Created-only containers tell nothing more: what settles them is the timer. */
}
