/* SPDX-License-Identifier: Apache-2.0
 * standalone.c - a queue of client requests for each standalone container.
 *
 * Each request is a job, which runs these operations of ctr.h one after the other:
 *
 *   create:   prepare [, stop]
 *   start:    [reset, prepare,] start
 *   stop:     stop
 *   restart:  [stop,] reset, prepare, start
 *   remove:   [stop,] remove */
#include "agent/container/standalone.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "agent/volume/mounts.h"
#include "common/base/alloc.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/timer.h"
#include "common/log/log.h"
#include "proto/pb.h"

struct job {
    struct sw_list link;
    struct standalone_request o;
    void (*created)(void *arg, const char *id, const struct sw_err *err); /* set for a create job */
    /* stopping with the client's signal, without ctr_stop(); ctr_ops.ended continues the job */
    bool by_signal;
    bool deferred; /* not begun: it waits for a ctr_stop() of an earlier job that has timed out */
};

struct standalone {
    struct sw_list link;
    struct standalone_table *table;
    struct ctr *ctr;
    struct sw_list jobs;      /* the first is in progress while @busy */
    struct sw_timer next_job; /* runs the next job from the loop */
    struct sw_timer deadline; /* deadline for the exit that a job waits for */
    int64_t deadline_ns;      /* that deadline, by sw_mono_ns() */
    bool busy;
    bool stopping;       /* ctr_stop() has not been answered yet */
    int code;            /* of the last exit */
    struct sw_err error; /* why the last create or start failed */
};

struct standalone_table {
    struct ctr_table *ctr_table;
    struct sw_list list;
    struct uv_loop_s *loop;
    bool ready;
};

/* ---- state ----------------------------------------------------------------------------------- */

static struct ctr_info get_info(const struct standalone *p)
{
    struct ctr_info i;

    ctr_get_info(p->ctr, &i);
    return i;
}

bool standalone_is_running(const struct standalone *p)
{
    const struct ctr_info i = get_info(p);

    return i.stage == CTR_RUNNING || i.restarting;
}

struct ctr *standalone_ctr(const struct standalone *p)
{
    return p->ctr;
}

const char *standalone_error(const struct standalone *p)
{
    return p->error.msg;
}

int standalone_exit_code(const struct standalone *p)
{
    return p->code;
}

static bool has_auto_remove(const struct standalone *p)
{
    const struct ctr_info i = get_info(p);

    return i.spec->options != NULL && i.spec->options->auto_remove;
}

/* Such a container has no sandbox until it starts, because another node may need the disk. */
static bool has_plugin_volumes(const struct standalone *p)
{
    return volumes_need_mount(get_info(p).spec->container);
}

/* ---- jobs ------------------------------------------------------------------------------------ */

static struct job *first(const struct standalone *p)
{
    return sw_list_entry(p->jobs.next, struct job, link);
}

static struct job *current_job(const struct standalone *p)
{
    return p->busy ? first(p) : NULL;
}

static void answer(struct job *j, const char *id, const struct sw_err *err)
{
    if (j->created != NULL)
        j->created(j->o.arg, err == NULL ? id : NULL, err);
    else if (j->o.done != NULL)
        j->o.done(j->o.arg, err);
    sw_free(j);
}

static void finish(struct standalone *p, const struct sw_err *err)
{
    struct job *j = first(p);

    if (j->o.what == STANDALONE_RESTART && err == NULL)
        ctr_emit_event(p->ctr, "restart", NULL, 0);
    p->busy = false;
    sw_timer_stop(&p->deadline); /* the next job sets its own deadline */
    sw_list_del(&j->link);
    sw_timer_start(&p->next_job, 0);
    answer(j, get_info(p).id, err);
}

static void refuse(struct standalone *p, int code, const char *text)
{
    struct sw_err err;

    (void)sw_err_set(&err, code, "%s", text);
    finish(p, &err);
}

static void standalone_free(struct standalone *p, const struct sw_err *err)
{
    for (struct sw_list *l = sw_list_pop_front(&p->jobs); l != NULL;
         l = sw_list_pop_front(&p->jobs))
        answer(sw_list_entry(l, struct job, link), NULL, err);
    sw_timer_fini(&p->next_job);
    sw_timer_fini(&p->deadline);
    sw_list_del(&p->link);
    sw_free(p);
}

/* ---- processes that survive SIGKILL ---------------------------------------------------------- */

/* How long to wait for the exit after SIGKILL: dockerd's 10 s, and 2 s more. */
#define KILL_WAIT_MS     12000
#define DEFAULT_GRACE_MS 10000

/* The earlier of two deadlines applies. */
static void set_deadline(struct standalone *p, int64_t grace_ms)
{
    const Swarm__V1__ContainerSpec *c = get_info(p).spec->container;
    int64_t at;

    if (grace_ms < 0)
        grace_ms =
            c->stop_grace_ns != NULL ? c->stop_grace_ns->value / SW_NS_PER_MS : DEFAULT_GRACE_MS;
    if (grace_ms >= STANDALONE_FOREVER_MS)
        return;
    at = sw_mono_ns() + (grace_ms + KILL_WAIT_MS) * SW_NS_PER_MS;
    if (sw_timer_is_running(&p->deadline) && p->deadline_ns <= at)
        return;
    p->deadline_ns = at;
    sw_timer_start(&p->deadline, (uint64_t)(grace_ms + KILL_WAIT_MS));
}

/* The process is in uninterruptible sleep. The job fails, and a later request sends SIGKILL
 * again. */
static void on_deadline(void *arg)
{
    static const char *const verbs[] = { "start", "stop", "restart", "remove" };
    struct standalone *p = arg;
    const struct job *j = current_job(p);
    struct sw_err err;

    if (j == NULL)
        return;
    (void)sw_err_set(&err, SW_E_INTERNAL,
                     "cannot %s container: %s: tried to kill it, but it does not exit: its process "
                     "is blocked in the kernel, for example on a disk or a file server",
                     verbs[j->o.what], get_info(p).spec->name);
    finish(p, &err);
}

static void stop_ctr(struct standalone *p, int64_t grace_ms)
{
    const struct ctr_info i = get_info(p);
    struct sw_err ignored;

    set_deadline(p, grace_ms);
    if (!p->stopping)
        ctr_stop(p->ctr, grace_ms);
    else if (i.container != NULL)
        (void)container_stop(i.container, 0, grace_ms, &ignored);
    p->stopping = true;
}

/* ---- running a job --------------------------------------------------------------------------- */

static void begin_start(struct standalone *p)
{
    const struct ctr_info i = get_info(p);

    p->error = (struct sw_err){ 0 };
    if (i.stage == CTR_PREPARED && !ctr_depends_on_others(i.spec) && !has_plugin_volumes(p)) {
        ctr_start(p->ctr);
    } else if (i.stage == CTR_PREPARED || i.stage == CTR_BROKEN) { /* needs a new sandbox */
        stop_ctr(p, 0);
    } else {
        ctr_reset(p->ctr);
        ctr_prepare(p->ctr);
    }
}

static void begin_stop(struct standalone *p, struct job *j)
{
    const struct ctr_info i = get_info(p);
    struct sw_err err;

    if (j->o.signo == 0 || i.container == NULL || i.stage != CTR_RUNNING) {
        stop_ctr(p, j->o.grace_ms);
        return;
    }
    set_deadline(p, j->o.grace_ms);
    ctr_disable_restart(p->ctr);
    j->by_signal = container_stop(i.container, j->o.signo, j->o.grace_ms, &err) == 0;
    if (j->by_signal)
        ctr_emit_kill(p->ctr, j->o.signo);
    else
        stop_ctr(p, 0); /* the signal was not sent */
}

static void begin_remove(struct standalone *p, const struct job *j)
{
    struct sw_err err;

    if (!j->o.volumes && ctr_keep_volumes(p->ctr, !has_auto_remove(p), &err) < 0)
        finish(p, &err);
    else
        ctr_remove(p->ctr);
}

static void run(struct standalone *p, struct job *j)
{
    bool running = standalone_is_running(p);
    char text[256];

    switch (j->o.what) {
    case STANDALONE_START:
        if (running && get_info(p).container != NULL && container_is_paused(get_info(p).container))
            refuse(p, SW_E_CONFLICT, "cannot start a paused container, try unpause instead");
        else if (running) /* or restarting */
            refuse(p, SW_E_NOT_MODIFIED, "the container is already running");
        else
            begin_start(p);
        return;
    case STANDALONE_STOP:
        if (running)
            begin_stop(p, j);
        else
            refuse(p, SW_E_NOT_MODIFIED, "the container is not running");
        return;
    case STANDALONE_RESTART:
        if (running)
            begin_stop(p, j);
        else
            begin_start(p);
        return;
    case STANDALONE_REMOVE:
        if (running && !j->o.force) {
            (void)snprintf(text, sizeof(text),
                           "You cannot remove a running container %s. Stop the container before "
                           "attempting removal or force remove",
                           get_info(p).id);
            refuse(p, SW_E_CONFLICT, text);
        } else if (running) {
            stop_ctr(p, 0);
        } else {
            begin_remove(p, j);
        }
        return;
    }
}

static void on_next_job(void *arg)
{
    struct standalone *p = arg;

    if (p->busy || !p->table->ready || sw_list_empty(&p->jobs))
        return;
    p->busy = true;
    first(p)->deferred = p->stopping && !standalone_is_running(p);
    if (first(p)->deferred)
        set_deadline(p, 0);
    else
        run(p, first(p));
}

static struct job *add(struct standalone *p, const struct standalone_request *o)
{
    struct job *j = sw_calloc(1, sizeof(*j));

    j->o = *o;
    sw_list_push_back(&p->jobs, &j->link);
    sw_timer_start(&p->next_job, 0);
    return j;
}

void standalone_request(struct standalone *p, const struct standalone_request *o)
{
    const struct job *j = current_job(p);
    const struct ctr_info i = get_info(p);
    struct sw_err ignored;

    (void)add(p, o);
    /* Of two stops the shorter grace wins. */
    if (j != NULL && i.stage == CTR_RUNNING && i.container != NULL &&
        j->o.what != STANDALONE_START &&
        (o->what == STANDALONE_STOP || (o->what == STANDALONE_REMOVE && o->force))) {
        int64_t grace_ms = o->what == STANDALONE_STOP ? o->grace_ms : 0;

        set_deadline(p, grace_ms);
        (void)container_stop(i.container, o->signo, grace_ms, &ignored);
    }
}

/* The removal goes ahead of the queued requests. A queued start would otherwise run the container
 * again, on a volatile root that a power failure may have damaged, and the removal would kill it. */
static void remove_later(struct standalone *p)
{
    const struct standalone_request o = { .what = STANDALONE_REMOVE, .force = true };
    struct job *j = add(p, &o);

    sw_list_del(&j->link);
    sw_list_insert_after(p->busy ? &first(p)->link : &p->jobs, &j->link);
}

/* ---- callbacks of the container -------------------------------------------------------------- */

static void on_stopped(struct standalone *p, const struct job *j)
{
    sw_timer_stop(&p->deadline);
    if (j->o.what == STANDALONE_REMOVE)
        begin_remove(p, j);
    else if (j->o.what == STANDALONE_STOP || j->created != NULL)
        finish(p, NULL);
    else
        begin_start(p);
}

/* p->ctr has been freed. */
static void on_removed(struct standalone *p)
{
    struct job *j = first(p);
    struct sw_err gone;

    sw_list_del(&p->link);
    sw_list_del(&j->link);
    answer(j, NULL, j->created != NULL ? &p->error : NULL);
    (void)sw_err_set(&gone, SW_E_NOT_FOUND, "No such container");
    standalone_free(p, &gone);
}

static void on_started(struct standalone *p, const struct sw_err *err)
{
    if (err != NULL) {
        int code = get_info(p).exit->code;

        p->error = *err;
        p->code = code != 0 ? code : 128;
        if (has_auto_remove(p))
            remove_later(p);
    }
    finish(p, err != NULL ? &p->error : NULL);
}

static void on_prepared(struct standalone *p, const struct job *j, const struct sw_err *err)
{
    if (j->created == NULL && err == NULL) {
        ctr_start(p->ctr);
    } else if (j->created == NULL) {
        on_started(p, err);
    } else if (err == NULL && has_plugin_volumes(p)) {
        stop_ctr(p, 0);
    } else if (err == NULL) {
        finish(p, NULL);
    } else {
        p->error = *err;
        ctr_remove(p->ctr);
    }
}

static void on_done(void *arg, enum ctr_op op, const struct sw_err *err)
{
    struct standalone *p = arg;
    const struct job *j = current_job(p);

    if (op == CTR_STOP)
        p->stopping = false;
    if (j == NULL || j->deferred) {
        p->busy = false;
        sw_timer_stop(&p->deadline);
        sw_timer_start(&p->next_job, 0);
        return;
    }
    switch (op) {
    case CTR_PREPARE:
        on_prepared(p, j, err);
        return;
    case CTR_START:
        on_started(p, err);
        return;
    case CTR_STOP:
        on_stopped(p, j);
        return;
    case CTR_REMOVE:
        on_removed(p);
        return;
    }
}

static void on_ended(void *arg, const struct container_exit *exit)
{
    struct standalone *p = arg;
    struct job *j = current_job(p);
    /* A restart that has started the container again is not waiting for this exit. */
    bool restarting = j != NULL && j->o.what == STANDALONE_RESTART && (j->by_signal || p->stopping);

    if (!exit->started)
        return;
    p->code = exit->code;
    if (has_auto_remove(p) && !restarting && (j == NULL || j->o.what != STANDALONE_REMOVE))
        remove_later(p);
    if (j != NULL && j->by_signal) {
        j->by_signal = false;
        if (!p->stopping) /* otherwise the answer to an earlier ctr_stop() continues the job */
            on_stopped(p, j);
    }
}

static const struct ctr_ops ops = { .done = on_done, .ended = on_ended };

/* ---- the table ------------------------------------------------------------------------------- */

static struct standalone *standalone_new(struct standalone_table *table)
{
    struct standalone *p = sw_calloc(1, sizeof(*p));

    sw_timer_init(&p->next_job, table->loop, on_next_job, p);
    sw_timer_init(&p->deadline, table->loop, on_deadline, p);
    p->table = table;
    sw_list_init(&p->jobs);
    sw_list_push_back(&table->list, &p->link);
    return p;
}

static void claim(void *arg, struct ctr *ctr)
{
    struct standalone *p = standalone_new(arg);

    p->ctr = ctr;
    ctr_claim(ctr, &ops, p);
}

struct standalone_table *standalone_table_new(struct uv_loop_s *loop, struct ctr_table *ctr_table)
{
    struct standalone_table *table = sw_calloc(1, sizeof(*table));

    table->loop = loop;
    table->ctr_table = ctr_table;
    sw_list_init(&table->list);
    ctr_table_each(ctr_table, "", claim, table);
    return table;
}

void standalone_table_ready(struct standalone_table *table)
{
    table->ready = true;
    sw_list_each(l, &table->list)
    {
        struct standalone *p = sw_list_entry(l, struct standalone, link);
        const struct ctr_info i = get_info(p);

        p->code = i.exit->code;
        /* If adoption failed, only the exit code is set. */
        if (i.stage == CTR_DEAD && (i.exit->started || i.exit->code == CONTAINER_EXIT_LOST) &&
            has_auto_remove(p))
            remove_later(p);
        sw_timer_start(&p->next_job, 0);
    }
}

void standalone_table_free(struct standalone_table *table)
{
    struct sw_err err;

    if (table == NULL)
        return;
    (void)sw_err_set(&err, SW_E_UNAVAILABLE, "the node agent is shutting down");
    sw_list_each_safe(l, &table->list)
    {
        struct standalone *p = sw_list_entry(l, struct standalone, link);

        ctr_claim(p->ctr, NULL, NULL);
        standalone_free(p, &err);
    }
    sw_free(table);
}

void standalone_table_each(const struct standalone_table *table,
                           void (*visit)(void *arg, const struct standalone *p), void *arg)
{
    sw_list_each(l, &table->list) visit(arg, sw_list_entry(l, struct standalone, link));
}

struct standalone *standalone_find(const struct standalone_table *table, const char *id)
{
    const struct ctr *ctr = ctr_table_find(table->ctr_table, id);

    sw_list_each(l, &table->list)
    {
        struct standalone *p = sw_list_entry(l, struct standalone, link);

        if (ctr != NULL && p->ctr == ctr)
            return p;
    }
    return NULL;
}

/* ---- create and rename ----------------------------------------------------------------------- */

#define STANDALONE_NAME_MAX 64
#define NAME_CHARS          "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"

static int standalone_name_check(const struct ctr_table *table, const char *name,
                                 struct sw_err *err)
{
    const struct ctr *ctr;
    struct ctr_info i;

    if (strlen(name) < 2 || strchr("_.-", name[0]) != NULL ||
        name[strspn(name, NAME_CHARS)] != '\0')
        return sw_err_set(err, SW_E_INVALID,
                          "Invalid container name (%s), only [a-zA-Z0-9][a-zA-Z0-9_.-] are allowed",
                          name);
    ctr = ctr_table_find_by_name(table, name);
    if (ctr == NULL)
        return 0;
    ctr_get_info(ctr, &i);
    return sw_err_set(
        err, SW_E_CONFLICT,
        "Conflict. The container name \"/%s\" is already in use by container \"%s\". "
        "You have to remove (or rename) that container to be able to reuse that name.",
        name, i.id);
}

/* Generates an unused name such as "calm_otter". */
static void standalone_name_make(const struct ctr_table *table, char out[STANDALONE_NAME_MAX])
{
    static const char *const adjectives[] = {
        "amber",  "brisk",  "calm",  "clear", "eager", "early", "fair",  "fresh",
        "gentle", "green",  "keen",  "kind",  "light", "lucky", "merry", "mild",
        "neat",   "nimble", "plain", "proud", "quick", "quiet", "ready", "ripe",
        "sharp",  "silver", "smart", "solid", "sunny", "swift", "warm",  "wise"
    };
    static const char *const nouns[] = {
        "acorn", "badger", "beaver", "birch",   "brook", "cedar",   "cloud",  "clover",
        "crane", "dune",   "falcon", "fern",    "finch", "harbor",  "hazel",  "heron",
        "lark",  "linden", "maple",  "meadow",  "otter", "pebble",  "pine",   "raven",
        "reed",  "river",  "robin",  "sparrow", "stone", "thistle", "willow", "wren"
    };
    uint8_t random[4];

    do {
        int n;

        sw_random(random, sizeof(random));
        n = snprintf(out, STANDALONE_NAME_MAX, "%s_%s",
                     adjectives[random[0] % SW_ARRAY_LEN(adjectives)],
                     nouns[random[1] % SW_ARRAY_LEN(nouns)]);
        if (ctr_table_find_by_name(table, out) != NULL) /* there are only 1024 combinations */
            (void)snprintf(out + n, (size_t)(STANDALONE_NAME_MAX - n), "_%u",
                           random[2] * 256u + random[3]);
    } while (ctr_table_find_by_name(table, out) != NULL);
}

static int check_or_make_name(const struct standalone_table *table,
                              Swarm__V1__ContainerConfig *spec, struct sw_err *err)
{
    char made[STANDALONE_NAME_MAX];

    if (spec->name[0] != '\0')
        return standalone_name_check(table->ctr_table, spec->name, err);
    standalone_name_make(table->ctr_table, made);
    pb_set_string(&spec->name, made);
    return 0;
}

int standalone_create(struct standalone_table *table, Swarm__V1__ContainerConfig *spec,
                      void (*done)(void *arg, const char *id, const struct sw_err *err), void *arg,
                      struct sw_err *err)
{
    struct standalone *p;
    struct job *j;
    int r = check_or_make_name(table, spec, err);

    if (r == 0)
        r = ctr_table_check_log(table->ctr_table, spec, err);
    if (r < 0) {
        pb_free(spec);
        return r;
    }
    p = standalone_new(table);
    p->ctr = ctr_new(table->ctr_table, spec, &ops, p);
    j = sw_calloc(1, sizeof(*j));
    j->created = done;
    j->o.arg = arg;
    sw_list_push_back(&p->jobs, &j->link);
    p->busy = true;
    ctr_prepare(p->ctr);
    return 0;
}

int standalone_adopt(struct standalone_table *table, struct ctr *ctr, struct sw_err *err)
{
    Swarm__V1__ContainerConfig *spec;
    struct standalone *p;
    struct ctr_info i;

    ctr_get_info(ctr, &i);
    spec = pb_clone(i.spec);
    if (spec->restart == NULL)
        spec->restart = pb_new(&swarm__v1__container_restart__descriptor);
    pb_set_string(&spec->owner, "");
    spec->options->single_use = false;
    if (ctr_update_config(ctr, spec) < 0)
        return sw_err_set(err, SW_E_INTERNAL, "the worker's database can't be written");
    p = standalone_new(table);
    p->ctr = ctr;
    p->code = i.exit->code;
    ctr_claim(ctr, &ops, p);
    return 0;
}

int standalone_change(struct standalone *p, Swarm__V1__ContainerConfig *spec, struct sw_err *err)
{
    const char *was = get_info(p).spec->name;
    int r = strcmp(was, spec->name) != 0
                ? standalone_name_check(p->table->ctr_table, spec->name, err)
                : 0;

    if (r < 0) {
        pb_free(spec);
        return r;
    }
    return ctr_update_config(p->ctr, spec) < 0
               ? sw_err_set(err, SW_E_INTERNAL, "the worker's database can't be written")
               : 0;
}
