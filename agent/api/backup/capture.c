/* SPDX-License-Identifier: Apache-2.0
 * capture.c - make a consistent local copy of a group of volumes, and serve it.
 *
 *   WAITING -> BEFORE -> COPYING -> PAUSING -> PAUSED -> FINISHING -> AFTER -> READY
 *                         ^  |                   |        ^    |
 *                         |  '---nothing changes-|--------'    |
 *                         '-------------another attempt--------'
 *
 * capture_free() can end every state. It resumes the containers at once, and leaves the "after" commands and
 * the removal of the copy to the background. WAITING lasts until an earlier capture's commands have ended. */
#include <assert.h>
#include <errno.h>
#include <string.h>

#include "agent/api/backup/hooks.h"
#include "agent/api/backup/mounts.h"
#include "agent/api/volume/archive.h"
#include "agent/api/volume/pause.h"
#include "agent/api/volume/users.h"
#include "agent/volume/copy/local.h"
#include "agent/volume/staging.h"
#include "common/base/alloc.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "common/io/timer.h"
#include "common/io/work.h"
#include "common/json/codec.h"
#include "common/log/log.h"
#include "common/rules/service/backup_mount.h"
#include "common/rules/settings/settings.h"

#define TICK_MS          1000
#define ATTEMPTS_MAX     4
#define STEP_DEADLINE_MS (UINT64_C(12) * 3600 * 1000)

enum state { WAITING, BEFORE, COPYING, PAUSING, PAUSED, FINISHING, AFTER, READY, STATES };

static const struct sw_state states[] = {
    [WAITING] = { "waiting", SW_BIT(BEFORE) },
    [BEFORE] = { "before", SW_BIT(COPYING) },
    [COPYING] = { "copying", SW_BIT(PAUSING) | SW_BIT(FINISHING) },
    [PAUSING] = { "pausing", SW_BIT(PAUSED) },
    [PAUSED] = { "paused", SW_BIT(FINISHING) | SW_BIT(COPYING) },
    [FINISHING] = { "finishing", SW_BIT(AFTER) | SW_BIT(COPYING) },
    [AFTER] = { "after", SW_BIT(READY) },
    [READY] = { "ready", 0 },
};
static_assert(SW_ARRAY_LEN(states) == STATES, "one row per state");

struct capture {
    struct node_backup *b;
    char id[SW_ID_CHARS + 1];
    enum state state;
    struct http_request *req;    /* NULL in READY */
    struct sw_strs names;        /* in the order of @copy */
    struct sw_strs paused_names; /* those that are not live */
    json_t *volumes;             /* for the result */
    struct local_copy *copy;
    struct sw_work *step; /* or NULL */
    unsigned attempts;
    bool owes_after; /* node_backup.hooks belongs to this capture */
    bool uses_disk;
    struct volume_pause *pause; /* in PAUSING and PAUSED */
    struct sw_timer pause_limit;
    int64_t pause_began_ns, longest_pause_ns;
    struct sw_timer tick;
    unsigned idle_s;
};

/* Rules 1, 2 and 4. */
static void assert_may_enter(const struct capture *c, enum state next)
{
    assert(states[c->state].next & SW_BIT(next));
    assert(next == PAUSED || c->pause == NULL);
    assert(c->b->capture == c);
    assert(c->owes_after == (next != BEFORE && next != READY));
}

static void go(struct capture *c, enum state next)
{
    assert_may_enter(c, next);
    c->state = next;
    (void)http_stream_json(c->req, json_pack("{s:s}", "Stage", states[next].name));
}

static void capture_free(struct capture *c)
{
    volume_pause_free(c->pause);
    if (c->owes_after)
        hooks_run_after(c->b, NULL, NULL);
    local_copy_cancel(c->copy);
    sw_work_abandon(c->step);
    local_copy_unref(c->copy);
    sw_timer_fini(&c->pause_limit);
    sw_timer_fini(&c->tick);
    sw_strs_fini(&c->names);
    sw_strs_fini(&c->paused_names);
    json_decref(c->volumes);
    if (c->b->capture == c)
        c->b->capture = NULL;
    sw_free(c);
}

static void fail(struct capture *c, const char *why)
{
    SW_CLEANUP(sw_free_ptr) char *text = sw_strdup(why);

    sw_text_repair(text);
    if (c->req != NULL) {
        (void)http_stream_json(c->req, json_pack("{s:s}", "Error", text));
        http_stream_end(c->req);
    } else {
        log_warn("capture dropped volume=%s reason=\"%s\"", c->names.v[0], text);
        memcpy(c->b->dropped_id, c->id, sizeof(c->id));
        (void)sw_err_set(&c->b->dropped_why, SW_E_CONFLICT, "the local copy was given up: %s",
                         text);
    }
    capture_free(c);
}

void backup_drop_capture(struct node_backup *b, const char *why)
{
    if (b->capture != NULL)
        fail(b->capture, why);
}

/* ---- the result ------------------------------------------------------------------------------ */

/* @after_failed: NULL if the "after" commands have succeeded. The copy is good in any case. */
static json_t *result_json(struct capture *c, const struct sw_err *after_failed)
{
    json_t *warnings = json_array();

    if (after_failed != NULL) {
        struct sw_err shown = *after_failed;

        sw_text_repair(shown.msg);
        (void)json_array_append_new(warnings, json_string(shown.msg));
    }
    for (size_t i = 0; i < c->names.n; i++) {
        const struct local_copy_result *r = local_copy_result(c->copy, i);

        (void)json_object_update_new(json_array_get(c->volumes, i),
                                     json_pack("{s:b,s:s,s:I}", "Unchanged", r->path == NULL,
                                               "Fingerprint", r->fingerprint, "Bytes",
                                               (json_int_t)r->bytes));
        if (r->has_mount)
            (void)json_array_append_new(
                warnings,
                json_sprintf("a file system that is mounted inside volume %s was not saved; "
                             "make it a volume of its own",
                             c->names.v[i]));
        if (r->changed_in_pause)
            (void)json_array_append_new(
                warnings,
                json_sprintf("volume %s may be inconsistent: a process that does not mount "
                             "it by name wrote to it during the pause",
                             c->names.v[i]));
    }
    return json_pack("{s:s,s:I,s:I,s:o,s:O}", "ID", c->id, "TimeNs",
                     (json_int_t)local_copy_instant_ns(c->copy), "PauseMs",
                     (json_int_t)((c->longest_pause_ns + SW_NS_PER_MS - 1) / SW_NS_PER_MS),
                     "Warnings", warnings, "Volumes", c->volumes);
}

static void on_after(void *arg, const struct sw_err *failed)
{
    struct capture *c = arg;

    c->owes_after = false;
    for (size_t i = 0; i < c->names.n; i++)
        c->uses_disk |= local_copy_result(c->copy, i)->path != NULL &&
                        sw_strs_has(&c->paused_names, c->names.v[i]);
    if (c->longest_pause_ns > 0)
        log_info("containers were paused for a backup volume=%s pause_ms=%lld", c->names.v[0],
                 (long long)(c->longest_pause_ns / SW_NS_PER_MS));
    go(c, READY);
    (void)http_stream_json(c->req, result_json(c, failed));
    http_stream_end(sw_steal(c->req));
}

/* ---- the steps of the copy ------------------------------------------------------------------- */

static void start_step(struct capture *c, enum state next);

static void on_paused(void *arg, const struct sw_err *failed)
{
    if (failed != NULL)
        fail(arg, failed->msg);
    else
        start_step(arg, PAUSED);
}

static void on_pause_limit(void *arg)
{
    fail(arg, "the pause took longer than " SW_LABEL_BACKUP_MAX_PAUSE " allows");
}

static int64_t pause_limit_ns(const struct capture *c)
{
    SW_CLEANUP(writers_fini) struct writers all = { 0 };
    int64_t limit_ns = INT64_MAX;

    writers_find(c->b->a, &all);
    for (size_t i = 0; i < all.n; i++) {
        const char *value = writer_label(&all.v[i], SW_LABEL_BACKUP_MAX_PAUSE);

        if (value != NULL && writer_has_any(&all.v[i], &c->paused_names))
            limit_ns = SW_MIN(limit_ns, sw_setting_value(SW_LABEL_BACKUP_MAX_PAUSE, value));
    }
    return limit_ns != INT64_MAX ? limit_ns : sw_setting_value(SW_LABEL_BACKUP_MAX_PAUSE, NULL);
}

static void begin_pause(struct capture *c)
{
    const int64_t expected_ns = local_copy_expected_pause_ns(c->copy);
    const int64_t limit_ns = pause_limit_ns(c);

    /* Otherwise a large database would be paused in vain at every attempt. */
    if (expected_ns > limit_ns) {
        SW_CLEANUP(sw_free_ptr)
        char *why = sw_asprintf(
            "the pause would take about %.2f s, which is longer than " SW_LABEL_BACKUP_MAX_PAUSE
            " allows",
            (double)expected_ns / 1e9);

        fail(c, why);
        return;
    }
    go(c, PAUSING);
    c->pause_began_ns = sw_mono_ns();
    sw_timer_start(&c->pause_limit, (uint64_t)(limit_ns / SW_NS_PER_MS));
    c->pause = volume_pause_writers(c->b->a, &c->paused_names, on_paused, c);
}

/* Return: as volume_pause_check(). */
static int end_pause(struct capture *c, struct sw_err *err)
{
    const int r = volume_pause_check(c->pause, err);

    volume_pause_free(sw_steal(c->pause));
    sw_timer_stop(&c->pause_limit);
    c->longest_pause_ns = SW_MAX(c->longest_pause_ns, sw_mono_ns() - c->pause_began_ns);
    return r;
}

static void try_again(struct capture *c, const struct sw_err *cause)
{
    if (++c->attempts == ATTEMPTS_MAX)
        fail(c, cause->msg);
    else
        start_step(c, COPYING);
}

static void on_step(void *arg, void *data, const struct sw_err *failed)
{
    struct capture *c = arg;
    struct sw_err err;

    (void)data;
    c->step = NULL;
    if (failed != NULL && c->state == FINISHING && failed->code == -EAGAIN) {
        try_again(c, failed);
    } else if (failed != NULL) {
        fail(c, failed->msg);
    } else if (c->state == COPYING && local_copy_needs_pause(c->copy)) {
        begin_pause(c);
    } else if (c->state == PAUSED && end_pause(c, &err) < 0) {
        try_again(c, &err);
    } else if (c->state != FINISHING) {
        start_step(c, FINISHING);
    } else {
        go(c, AFTER);
        hooks_run_after(c->b, on_after, c);
    }
}

struct step {
    int (*run)(struct local_copy *copy, struct sw_err *err);
    struct local_copy *copy; /* a reference */
};

static int step_run(void *data, struct sw_err *err)
{
    const struct step *s = data;

    return s->run(s->copy, err);
}

static void step_free(void *data)
{
    local_copy_unref(((struct step *)data)->copy);
    sw_free(data);
}

static void start_step(struct capture *c, enum state next)
{
    static const struct step steps[STATES] = { [COPYING] = { .run = local_copy_prepare },
                                               [PAUSED] = { .run = local_copy_final_pass },
                                               [FINISHING] = { .run = local_copy_finish } };
    struct step *s = sw_malloc(sizeof(*s));
    const struct sw_work_ops job = { .work = step_run,
                                     .done = on_step,
                                     .free = step_free,
                                     .data = s,
                                     .arg = c,
                                     .deadline_ms = STEP_DEADLINE_MS,
                                     .what = "copy the volumes" };
    struct sw_err err;

    *s = (struct step){ steps[next].run, local_copy_ref(c->copy) };
    go(c, next);
    if (sw_work_start(&c->step, c->b->a->loop, &job, &err) < 0) {
        step_free(s);
        fail(c, err.msg);
    }
}

static void on_before(void *arg, const struct sw_err *failed)
{
    if (failed != NULL)
        fail(arg, failed->msg);
    else
        start_step(arg, COPYING);
}

/* An upload can take hours, in which the containers may come to need the space of the copy. */
static bool disk_is_running_out(const struct capture *c)
{
    const struct local_copy_room room = local_copy_room(c->b->volumes_dir);

    return room.available_bytes < room.reserve_bytes / 2;
}

static void on_tick(void *arg)
{
    struct capture *c = arg;

    sw_timer_start(&c->tick, TICK_MS);
    if (c->state == WAITING && c->b->hooks == NULL) {
        go(c, BEFORE);
        c->owes_after = true;
        hooks_run_before(c->b, &c->names, on_before, c);
    } else if (c->state != READY) {
        (void)http_stream_json(c->req, json_pack("{s:s}", "Stage", states[c->state].name));
    } else if (c->uses_disk && disk_is_running_out(c)) {
        fail(c, "the disk is almost full");
    } else if (++c->idle_s > BACKUP_IDLE_S) {
        fail(c, "nobody has fetched it");
    }
}

/* ---- POST /nodes/{id}/captures --------------------------------------------------------------- */

static void add_source(struct capture *c, const struct writers *all,
                       struct local_copy_source *source, const struct volume_info info)
{
    source->may_freeze = info.may_freeze;
    source->generation = info.mount_id;
    source->live = writers_mode(all, source->name, info.labels, info.n_labels) == SW_BACKUP_LIVE;
    local_copy_add(c->copy, source);
    sw_strs_add(&c->names, source->name);
    if (!source->live)
        sw_strs_add(&c->paused_names, source->name);
    (void)json_array_append_new(c->volumes,
                                json_pack("{s:s,s:s,s:b,s:o?}", "Name", source->name, "Driver",
                                          info.driver, "Live", source->live, "Labels",
                                          codec_labels(info.n_labels, (void *const *)info.labels)));
}

static int add_volume(struct capture *c, const struct writers *all, const json_t *wanted,
                      struct sw_err *err)
{
    const char *name = docker_json_str(wanted, "Name");
    const char *previous = docker_json_str(wanted, "Fingerprint");
    struct local_copy_source source = { .name = name,
                                        .previous = previous != NULL ? previous : "" };
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    const struct volume *v;

    if (name == NULL || sw_strs_has(&c->names, name))
        return sw_err_set(err, SW_E_INVALID, "each volume needs a Name of its own");
    v = volume_find(c->b->a->volumes, name, VOLUME_FOR_FILES);
    if (v == NULL && sw_backup_is_mount(name)) {
        if (backup_mount_source(c->b->a, all, name, &path, err) < 0)
            return err->code;
        source.path = path;
        add_source(c, all, &source, (struct volume_info){ .driver = "local" });
        return 0;
    }
    if (volume_find_files(c->b->a, name, &path, err) < 0)
        return err->code;
    source.path = path;
    if (v == NULL)
        return sw_err_set(err, SW_E_PRECONDITION, "volume %s is anonymous", name);
    add_source(c, all, &source, v->driver->describe(v));
    return 0;
}

static int read_request(struct capture *c, struct sw_err *err)
{
    SW_CLEANUP(writers_fini) struct writers all = { 0 };
    json_auto_t *body = NULL;
    const json_t *wanted;
    size_t i;

    if (http_body_json(c->req, false, &body, err) < 0)
        return err->code;
    writers_find(c->b->a, &all);
    json_array_foreach(docker_json_get(body, "Volumes"), i, wanted)
    {
        if (add_volume(c, &all, wanted, err) < 0)
            return err->code;
    }
    return c->names.n == 0 ? sw_err_set(err, SW_E_INVALID, "Volumes must not be empty") : 0;
}

static struct capture *capture_new(struct node_backup *b, struct http_request *req)
{
    SW_CLEANUP(sw_free_ptr) char *dir = volumes_temporary_path(b->a->volumes);
    struct capture *c = sw_calloc(1, sizeof(*c));
    struct sw_id id;

    c->b = b;
    c->req = req;
    c->volumes = json_array();
    c->copy = local_copy_new(dir, LOCAL_COPY_QUIET_S);
    sw_id_random(&id);
    sw_id_format(&id, c->id);
    sw_timer_init(&c->tick, b->a->loop, on_tick, c);
    sw_timer_init(&c->pause_limit, b->a->loop, on_pause_limit, c);
    return c;
}

static void on_client_gone(struct http_request *req, void *arg)
{
    capture_free(arg);
    http_abort(req);
}

void backup_on_capture(struct http_request *req, void *arg)
{
    struct node_backup *b = arg;
    struct capture *c;
    struct sw_err err;

    if (!backup_check_policy(b, req))
        return;
    c = capture_new(b, req);
    if (read_request(c, &err) < 0) {
        http_reply_err(req, &err);
        capture_free(c);
        return;
    }
    backup_drop_capture(b, "another backup has begun on the node");
    b->capture = c;
    http_on_close(req, on_client_gone, c);
    http_stream_start(req, 200, "application/json");
    sw_timer_start(&c->tick, 0);
}

/* ---- requests for a capture that is ready ---------------------------------------------------- */

static int check_exists(const struct http_request *req, void *arg, struct sw_err *err)
{
    const struct node_backup *b = arg;
    struct capture *c = b->capture;

    if (c == NULL || c->state != READY || strcmp(c->id, http_arg(req, "capture")) != 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "node %s no longer has the local copy",
                          b->a->hostname);
    c->idle_s = 0;
    return 0;
}

void backup_on_capture_export(struct http_request *req, void *arg)
{
    struct node_backup *b = arg;
    struct volume_export_source source = { .check = check_exists, .arg = b };
    struct sw_err err;
    size_t i;

    if (!backup_check_policy(b, req))
        return;
    if (check_exists(req, b, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    i = sw_strs_index(&b->capture->names, http_arg(req, "name"));
    if (i < b->capture->names.n)
        source.path = local_copy_result(b->capture->copy, i)->path;
    if (source.path == NULL)
        http_reply_error(req, 404, "the capture has no copy of volume %s", http_arg(req, "name"));
    else
        volume_export_from(req, b->a, &source);
}

void backup_on_capture_delete(struct http_request *req, void *arg)
{
    struct node_backup *b = arg;
    struct sw_err ignored;

    if (check_exists(req, b, &ignored) == 0)
        capture_free(b->capture);
    /* An export that was cut off could not give the reason. */
    if (strcmp(b->dropped_id, http_arg(req, "capture")) == 0)
        http_reply_err(req, &b->dropped_why);
    else
        http_reply_empty(req, 204);
}
