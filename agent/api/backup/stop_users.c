/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/backup/stop_users.h"

#include <signal.h>

#include "agent/cluster/worker/restart.h"
#include "agent/container/standalone.h"
#include "agent/container/volume_hold.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/timer.h"

#define POLL_MS      20
#define MARGIN_NS    (60 * SW_NS_PER_S) /* beyond the longest grace period */
#define GRACE_MAX_NS (3600 * SW_NS_PER_S)

struct stop_users {
    const struct agent_api *a;
    const struct sw_strs *names;
    struct sw_strs restarted; /* the IDs of standalone containers */
    struct sw_timer poll;
    int64_t began_ns, grace_ns;
    void (*stopped)(void *arg, const struct sw_err *err);
    void *arg;
};

/* A container that is on its way up is left alone until a later poll. */
static void stop_user(void *arg, const char *id)
{
    static const struct standalone_request restart = { .what = STANDALONE_RESTART, .grace_ms = -1 };
    struct stop_users *s = arg;
    struct standalone *standalone = standalone_find(s->a->standalone_table, id);
    struct ctr_info info;
    struct sw_err ignored;

    ctr_get_info(ctr_table_find(s->a->ctr_table, id), &info);
    if (info.spec->container->stop_grace_ns != NULL)
        s->grace_ns = SW_MAX(s->grace_ns, info.spec->container->stop_grace_ns->value);
    if (standalone == NULL) {
        worker_restart_container(s->a->worker, id);
    } else if (info.stage == CTR_RUNNING && !sw_strs_has(&s->restarted, id)) {
        sw_strs_add(&s->restarted, id);
        standalone_request(standalone, &restart);
    } else if (info.stage == CTR_PREPARED || info.stage == CTR_BROKEN) {
        /* It was only created, and its start makes a new sandbox. */
        (void)container_stop(info.container, SIGKILL, 0, &ignored);
    }
}

static void on_poll(void *arg)
{
    struct stop_users *s = arg;
    struct sw_err err = { 0 };

    for (size_t i = 0; i < s->names->n; i++) {
        const char *name = s->names->v[i];
        const char *standalone, *active;

        if (!ctr_table_volume_holders(s->a->ctr_table, name, &standalone, &active)) {
            (void)sw_err_set(&err, SW_E_CONFLICT,
                             "volume %s may be in use by a container whose record is unreadable",
                             name);
            s->stopped(s->arg, &err);
            return;
        }
        if (active == NULL)
            continue;
        (void)sw_err_set(&err, SW_E_CONFLICT, "container %.12s uses volume %s and does not stop",
                         active, name);
        (void)ctr_table_volume_users(s->a->ctr_table, name, stop_user, s);
    }
    if (err.code != 0 && sw_mono_ns() - s->began_ns < SW_MIN(s->grace_ns, GRACE_MAX_NS) + MARGIN_NS)
        sw_timer_start(&s->poll, POLL_MS);
    else
        s->stopped(s->arg, err.code != 0 ? &err : NULL);
}

struct stop_users *stop_users_new(const struct agent_api *a, const struct sw_strs *names,
                                  void (*stopped)(void *arg, const struct sw_err *err), void *arg)
{
    struct stop_users *s = sw_malloc(sizeof(*s));

    *s = (struct stop_users){
        .a = a, .names = names, .began_ns = sw_mono_ns(), .stopped = stopped, .arg = arg
    };
    for (size_t i = 0; i < names->n; i++)
        ctr_table_hold_volume(a->ctr_table, names->v[i]);
    sw_timer_init(&s->poll, a->loop, on_poll, s);
    sw_timer_start(&s->poll, 0);
    return s;
}

void stop_users_free(struct stop_users *s)
{
    if (s == NULL)
        return;
    for (size_t i = 0; i < s->names->n; i++)
        ctr_table_release_volume(s->a->ctr_table, s->names->v[i]);
    sw_strs_fini(&s->restarted);
    sw_timer_fini(&s->poll);
    sw_free(s);
}
