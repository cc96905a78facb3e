/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/volume/pause.h"

#include <stdio.h>
#include <string.h>

#include "agent/api/volume/backup_mounts.h"
#include "agent/api/volume/users.h"
#include "agent/sandbox/pause_hold.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/timer.h"

#define POLL_MS     10
#define DEADLINE_NS (15 * SW_NS_PER_S) /* for all users to be frozen */

struct held {
    struct sw_list link;
    char id[CONTAINER_ID_CHARS + 1];
    uint64_t token;
};

struct volume_pause {
    const struct agent_api *a;
    struct sw_strs names;
    bool writers_only;
    struct sw_list held;
    struct sw_timer poll;
    int64_t deadline_ns; /* monotonic */
    int64_t frozen_ns;   /* wall clock: when all users were found frozen */
    struct sw_err cause; /* what the last look at the users has found; code 0: nothing */
    void (*ready)(void *arg, const struct sw_err *err);
    void *arg;
};

/* Return: NULL if the container has been removed or has no sandbox. */
static struct container *sandbox_of(const struct volume_pause *p, const struct held *h)
{
    const struct ctr *ctr = ctr_table_find(p->a->ctr_table, h->id);
    struct ctr_info info = { 0 };

    if (ctr != NULL)
        ctr_get_info(ctr, &info);
    return info.container;
}

static enum pause_hold_state state_of(const struct volume_pause *p, const struct held *h)
{
    const struct container *c = sandbox_of(p, h);

    return c != NULL ? pause_hold_state(c, h->token) : PAUSE_HOLD_LOST;
}

static bool is_held(const struct volume_pause *p, const char *id)
{
    sw_list_each(l, &p->held)
    {
        if (strcmp(sw_list_entry(l, struct held, link)->id, id) == 0)
            return true;
    }
    return false;
}

static void release(struct volume_pause *p, struct held *h)
{
    struct container *c = sandbox_of(p, h);

    if (c != NULL && pause_hold_release(c, h->token))
        api_container_event(p->a, h->id, "unpause", NULL, 0);
    sw_list_del(&h->link);
    sw_free(h);
}

static bool may_run(const struct ctr_info *info)
{
    return info->stage == CTR_RUNNING || info->stage == CTR_STARTING || info->stage == CTR_ADOPTING;
}

static bool must_be_paused(const struct volume_pause *p, const struct ctr_info *info)
{
    const Swarm__V1__ContainerSpec *c = info->spec->container;

    for (size_t i = 0; i < c->n_mounts; i++) {
        if (!c->mounts[i]->read_only && sw_strs_has(&p->names, c->mounts[i]->source))
            return true;
    }
    for (size_t i = 0; i < p->names.n; i++) {
        if (backup_mount_is_written_by(p->a, p->names.v[i], info))
            return true;
    }
    return !p->writers_only;
}

static int each_user(struct volume_pause *p, volume_user_visit *visit, struct sw_err *err)
{
    for (size_t i = 0; i < p->names.n; i++) {
        if (volume_each_user(p->a, p->names.v[i], visit, p, err) < 0)
            return err->code;
    }
    return 0;
}

static void hold_user(void *arg, const struct ctr *ctr, const struct ctr_info *info)
{
    struct volume_pause *p = arg;
    struct held *h;
    bool was_paused;

    if (!may_run(info) || is_held(p, info->id) || !must_be_paused(p, info))
        return;
    if (info->stage != CTR_RUNNING) {
        (void)sw_err_set(&p->cause, SW_E_DEADLINE, "container %.12s is starting", info->id);
        return;
    }
    h = sw_calloc(1, sizeof(*h));
    was_paused = container_is_paused(info->container);
    if (pause_hold_take(info->container, &h->token, &p->cause) < 0) {
        sw_free(h);
        return;
    }
    (void)snprintf(h->id, sizeof(h->id), "%s", info->id);
    sw_list_push_back(&p->held, &h->link);
    if (!was_paused)
        ctr_emit_event(ctr, "pause", NULL, 0);
}

/* A user that exits or is resumed before all are frozen is simply looked at again. */
static void on_poll(void *arg)
{
    struct volume_pause *p = arg;
    struct sw_err err;

    p->cause.code = 0;
    if (each_user(p, hold_user, &err) < 0) {
        p->ready(p->arg, &err);
        return;
    }
    sw_list_each_safe(l, &p->held)
    {
        struct held *h = sw_list_entry(l, struct held, link);
        const enum pause_hold_state state = state_of(p, h);

        if (state != PAUSE_HOLD_FROZEN)
            (void)sw_err_set(&p->cause, SW_E_DEADLINE, "container %.12s does not freeze", h->id);
        if (state == PAUSE_HOLD_LOST)
            release(p, h);
    }
    if (p->cause.code == 0) {
        p->frozen_ns = sw_now_ns();
        p->ready(p->arg, NULL);
    } else if (sw_mono_ns() < p->deadline_ns) {
        sw_timer_start(&p->poll, POLL_MS);
    } else {
        err = p->cause;
        (void)sw_err_wrap(&err, "pause the users of volume %s", p->names.v[0]);
        p->ready(p->arg, &err);
    }
}

struct volume_pause *volume_pause_start(const struct agent_api *a, const char *name,
                                        void (*ready)(void *arg, const struct sw_err *err),
                                        void *arg)
{
    struct volume_pause *p = sw_calloc(1, sizeof(*p));

    *p = (struct volume_pause){
        .a = a, .deadline_ns = sw_mono_ns() + DEADLINE_NS, .ready = ready, .arg = arg
    };
    sw_strs_add(&p->names, name);
    sw_list_init(&p->held);
    sw_timer_init(&p->poll, a->loop, on_poll, p);
    sw_timer_start(&p->poll, 0);
    return p;
}

struct volume_pause *volume_pause_writers(const struct agent_api *a, const struct sw_strs *names,
                                          void (*ready)(void *arg, const struct sw_err *err),
                                          void *arg)
{
    struct volume_pause *p = volume_pause_start(a, names->v[0], ready, arg);

    for (size_t i = 1; i < names->n; i++)
        sw_strs_add(&p->names, names->v[i]);
    p->writers_only = true;
    return p;
}

static void check_user(void *arg, const struct ctr *ctr, const struct ctr_info *info)
{
    struct volume_pause *p = arg;

    (void)ctr;
    if ((may_run(info) || info->started_ns > p->frozen_ns) && !is_held(p, info->id) &&
        must_be_paused(p, info))
        (void)sw_err_set(&p->cause, SW_E_CONFLICT, "container %.12s was started with the volume",
                         info->id);
}

int volume_pause_check(struct volume_pause *p, struct sw_err *err)
{
    sw_list_each(l, &p->held)
    {
        const struct held *h = sw_list_entry(l, struct held, link);

        if (state_of(p, h) != PAUSE_HOLD_FROZEN)
            return sw_err_set(err, SW_E_CONFLICT, "container %.12s was unpaused or stopped", h->id);
    }
    if (each_user(p, check_user, err) < 0)
        return err->code;
    if (p->cause.code != 0)
        *err = p->cause;
    return p->cause.code;
}

bool volume_pause_is_empty(const struct volume_pause *p)
{
    return sw_list_empty(&p->held);
}

void volume_pause_free(struct volume_pause *p)
{
    if (p == NULL)
        return;
    sw_list_each_safe(l, &p->held) release(p, sw_list_entry(l, struct held, link));
    sw_strs_fini(&p->names);
    sw_timer_fini(&p->poll);
    sw_free(p);
}
