/* SPDX-License-Identifier: Apache-2.0
 * export_copy.c - runs the steps of agent/volume/copy/local.h, each on a thread.
 *
 *   PREPARE --changes: pause--> FINAL_PASS --resume--> FINISH --> done()
 *      ^----------- something has written meanwhile -----/ */
#include "agent/api/volume/export_copy.h"

#include <errno.h>

#include "agent/api/volume/pause.h"
#include "agent/volume/copy/local.h"
#include "agent/volume/staging.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/timer.h"
#include "common/io/work.h"
#include "common/rules/service/backup.h"

#define ATTEMPTS_MAX     4
#define STEP_DEADLINE_MS (UINT64_C(12) * 3600 * 1000)
#define TOO_LONG         "the pause is longer than " SW_LABEL_BACKUP_MAX_PAUSE " allows"

enum step { PREPARE, FINAL_PASS, FINISH };

struct export_copy {
    const struct agent_api *a;
    struct export_copy_options o; /* without its strings */
    struct sw_strs names;         /* only that of the volume */
    struct local_copy *copy;
    enum step step;
    struct sw_work *work;       /* or NULL */
    struct volume_pause *pause; /* or NULL */
    struct sw_timer timer;      /* the first step, and with @pause its limit */
    unsigned attempts;
};

struct job {
    struct local_copy *copy; /* a reference */
    enum step step;
};

static void start_step(struct export_copy *c, enum step step);

static void fail(struct export_copy *c, const struct sw_err *err)
{
    c->o.done(c->o.arg, NULL, err);
}

static void try_again(struct export_copy *c, const struct sw_err *cause)
{
    if (++c->attempts < ATTEMPTS_MAX)
        start_step(c, PREPARE);
    else
        fail(c, cause);
}

static void on_paused(void *arg, const struct sw_err *failed)
{
    if (failed != NULL)
        fail(arg, failed);
    else
        start_step(arg, FINAL_PASS);
}

static void begin_pause(struct export_copy *c)
{
    struct sw_err err;

    if (local_copy_expected_pause_ns(c->copy) > c->o.pause_limit_ns) {
        (void)sw_err_set(&err, SW_E_PRECONDITION, TOO_LONG);
        fail(c, &err);
        return;
    }
    sw_timer_start(&c->timer, (uint64_t)(c->o.pause_limit_ns / SW_NS_PER_MS));
    /* The name of an anonymous volume is in no mount, so its writers cannot be told from readers. */
    c->pause = volume_find(c->a->volumes, c->names.v[0], VOLUME_FOR_FILES) != NULL
                   ? volume_pause_writers(c->a, &c->names, on_paused, c)
                   : volume_pause_start(c->a, c->names.v[0], on_paused, c);
}

static void end_pause(struct export_copy *c)
{
    struct sw_err err;
    int r = volume_pause_check(c->pause, &err);

    volume_pause_free(sw_steal(c->pause));
    sw_timer_stop(&c->timer);
    if (r == 0 && local_copy_result(c->copy, 0)->changed_in_pause)
        r = sw_err_set(&err, SW_E_CONFLICT,
                       "a process that does not mount it by name writes to it");
    if (r < 0)
        try_again(c, &err);
    else
        start_step(c, FINISH);
}

static void on_step(void *arg, void *data, const struct sw_err *failed)
{
    struct export_copy *c = arg;

    (void)data;
    c->work = NULL;
    if (failed != NULL && c->step == FINISH && failed->code == -EAGAIN)
        try_again(c, failed);
    else if (failed != NULL)
        fail(c, failed);
    else if (c->step == FINISH)
        c->o.done(c->o.arg, local_copy_result(c->copy, 0)->path, NULL);
    else if (c->step == FINAL_PASS)
        end_pause(c);
    else if (local_copy_needs_pause(c->copy))
        begin_pause(c);
    else
        start_step(c, FINISH);
}

static int job_run(void *data, struct sw_err *err)
{
    const struct job *j = data;

    if (j->step == PREPARE)
        return local_copy_prepare(j->copy, err);
    return j->step == FINISH ? local_copy_finish(j->copy, err)
                             : local_copy_final_pass(j->copy, err);
}

static void job_free(void *data)
{
    local_copy_unref(((struct job *)data)->copy);
    sw_free(data);
}

static void start_step(struct export_copy *c, enum step step)
{
    struct job *j = sw_malloc(sizeof(*j));
    const struct sw_work_ops ops = { .work = job_run,
                                     .done = on_step,
                                     .free = job_free,
                                     .data = j,
                                     .arg = c,
                                     .deadline_ms = STEP_DEADLINE_MS,
                                     .what = "copy the volume" };
    struct sw_err err;

    *j = (struct job){ local_copy_ref(c->copy), step };
    c->step = step;
    if (sw_work_start(&c->work, c->a->loop, &ops, &err) < 0) {
        job_free(j);
        fail(c, &err);
    }
}

static void on_timer(void *arg)
{
    struct export_copy *c = arg;
    struct sw_err err;

    if (c->pause == NULL) {
        start_step(c, PREPARE);
        return;
    }
    (void)sw_err_set(&err, SW_E_PRECONDITION, TOO_LONG);
    fail(c, &err);
}

struct export_copy *export_copy_start(const struct agent_api *a,
                                      const struct export_copy_options *o)
{
    const struct volume *v = volume_find(a->volumes, o->name, VOLUME_FOR_FILES);
    const struct volume_info info = v != NULL ? v->driver->describe(v) : (struct volume_info){ 0 };
    SW_CLEANUP(sw_free_ptr) char *disk = volume_own_disk(a->volumes, o->name);
    SW_CLEANUP(sw_free_ptr)
    char *dir = disk != NULL ? volume_temporary_path_in(disk) : volumes_temporary_path(a->volumes);
    struct export_copy *c = sw_calloc(1, sizeof(*c));

    *c = (struct export_copy){ .a = a, .o = *o, .copy = local_copy_new(dir, LOCAL_COPY_QUIET_S) };
    sw_strs_add(&c->names, o->name);
    local_copy_add(c->copy, &(struct local_copy_source){ .name = o->name,
                                                         .path = o->path,
                                                         .previous = "",
                                                         .generation = info.mount_id,
                                                         .may_freeze = info.may_freeze });
    sw_timer_init(&c->timer, a->loop, on_timer, c);
    sw_timer_start(&c->timer, 0);
    return c;
}

void export_copy_free(struct export_copy *c)
{
    if (c == NULL)
        return;
    volume_pause_free(c->pause);
    sw_timer_fini(&c->timer);
    local_copy_cancel(c->copy);
    sw_work_abandon(c->work);
    local_copy_unref(c->copy);
    sw_strs_fini(&c->names);
    sw_free(c);
}
