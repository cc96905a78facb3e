/* SPDX-License-Identifier: Apache-2.0
 * capture.c - give the client a group of volumes as of one instant, in the ways that way.h chooses.
 *
 * Each begins with WAITING -> BEFORE -> SCANNING. In the states with a star, the client reads the volumes, and its
 * confirmation ends the state.
 *
 *   clone, copy   COPYING -> PAUSING -> PAUSED -> FINISHING -> AFTER -> READY
 *                 Without changes there is no pause. If the disk runs out of space, it begins again.
 *   in place      AFTER -> READING* -> COMPARING -> READY
 *                 If a volume may have changed, it begins again with another way.
 *   partial copy  As a copy up to AFTER, and then as in place.
 *   two passes    READING* -> COMPARING -> PAUSING -> MARKING -> READING_PAUSED* -> CHECKING -> MARKING_AGAIN
 *                 -> AFTER -> READY. Without changes, AFTER follows COMPARING.
 *
 * A pause in which a writer has run is repeated. Live volumes and archives need no state of their own.
 *
 * capture_free() can end every state. It resumes the containers at once, and leaves the "after" commands and
 * the removal of the copy to the background. WAITING lasts until another capture's commands have ended. */
#include <assert.h>
#include <errno.h>
#include <string.h>

#include "agent/api/backup/capture_priv.h"
#include "agent/api/backup/hooks.h"
#include "agent/api/volume/pause.h"
#include "agent/volume/copy/in_place.h"
#include "agent/volume/staging.h"
#include "common/base/alloc.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "common/io/work.h"
#include "common/log/log.h"
#include "common/rules/settings/settings.h"

#define TICK_MS          1000
#define ATTEMPTS_MAX     4
#define STEP_DEADLINE_MS (UINT64_C(12) * 3600 * 1000)
#define PAUSED_IDLE_S    5
#define PAUSED_UPLOAD_S  30 /* after an export, the leader's restic still has packs to upload */
#define READ_BYTES_PER_S                                                                           \
    1e9 /* more than restic achieves, so no pause is refused that could succeed */

#define TOO_LONG                                                                                   \
    "longer than " SW_LABEL_BACKUP_MAX_PAUSE                                                       \
    " allows; raise that, or set " SW_LABEL_BACKUP_ARCHIVE                                         \
    ", which needs no pause (for a subdirectory or several volumes, "                              \
    "also " SW_LABEL_BACKUP_ARCHIVE_DIR                                                            \
    "). For PostgreSQL: pg_basebackup -U postgres -D - -Ft -X fetch -c fast"

#define TO(state) SW_BIT(CAPTURE_##state)

static const struct sw_state states[] = {
    [CAPTURE_WAITING] = { "waiting", TO(BEFORE) },
    [CAPTURE_BEFORE] = { "before", TO(SCANNING) },
    [CAPTURE_SCANNING] = { "scanning", TO(COPYING) | TO(AFTER) | TO(READING) },
    [CAPTURE_COPYING] = { "copying", TO(PAUSING) | TO(FINISHING) | TO(WAITING) },
    [CAPTURE_PAUSING] = { "pausing", TO(PAUSED) | TO(MARKING) },
    [CAPTURE_PAUSED] = { "paused", TO(FINISHING) | TO(COPYING) | TO(WAITING) },
    [CAPTURE_FINISHING] = { "finishing", TO(AFTER) | TO(COPYING) | TO(WAITING) },
    [CAPTURE_READING] = { "reading", TO(COMPARING) },
    [CAPTURE_COMPARING] = { "comparing", TO(READY) | TO(WAITING) | TO(AFTER) | TO(PAUSING) },
    [CAPTURE_MARKING] = { "marking", TO(READING_PAUSED) },
    [CAPTURE_READING_PAUSED] = { "reading-paused", TO(CHECKING) },
    [CAPTURE_CHECKING] = { "checking", TO(MARKING_AGAIN) | TO(PAUSING) },
    [CAPTURE_MARKING_AGAIN] = { "marking-again", TO(AFTER) },
    [CAPTURE_AFTER] = { "after", TO(READY) | TO(READING) },
    [CAPTURE_READY] = { "ready", 0 },
};
static_assert(SW_ARRAY_LEN(states) == CAPTURE_STATES, "one row per state");

static bool uses(const struct capture *c, enum way way)
{
    return ways_include(c->sources->ways, c->sources->n, way);
}

static bool reads_in_place(const struct capture *c)
{
    return uses(c, WAY_IN_PLACE) || uses(c, WAY_PARTIAL_COPY);
}

/* Rules 1 and 4. */
static void assert_may_enter(const struct capture *c, enum capture_state next)
{
    const unsigned in_pause = TO(PAUSED) | TO(MARKING) | TO(READING_PAUSED) | TO(CHECKING);
    const unsigned without_commands = TO(WAITING) | TO(BEFORE) | TO(READY);

    assert(states[c->state].next & SW_BIT(next));
    assert((c->pause != NULL) == ((in_pause & SW_BIT(next)) != 0));
    assert(next != CAPTURE_READING_PAUSED || uses(c, WAY_TWO_PASSES));
    assert(c->owes_after ==
           ((without_commands & SW_BIT(next)) == 0 &&
            ((next != CAPTURE_READING && next != CAPTURE_COMPARING) || !reads_in_place(c))));
}

static void report_state(const struct capture *c)
{
    (void)http_stream_json(c->req, CODEC_WRITE(capture_codec, Swarm__V1__Capture,
                                               .stage = CODEC_TEXT(states[c->state].name)));
}

static void go(struct capture *c, enum capture_state next)
{
    assert_may_enter(c, next);
    c->state = next;
    report_state(c);
}

bool capture_is_readable(const struct capture *c)
{
    return (SW_BIT(c->state) & (TO(READING) | TO(READING_PAUSED) | TO(READY))) != 0;
}

static void let_client_read(struct capture *c, enum capture_state next)
{
    go(c, next);
    c->idle_s = 0;
    (void)http_stream_json(c->req, capture_json(c));
    http_stream_end(sw_steal(c->req));
}

/* ---- the end of a capture, or of an attempt -------------------------------------------------- */

static void release_sources(struct capture *c)
{
    archive_export_cancel(sw_steal(c->archive));
    volume_pause_free(sw_steal(c->pause));
    sw_timer_stop(&c->pause_limit);
    if (c->owes_after)
        hooks_run_after(c->b, NULL, NULL);
    c->owes_after = false;
    if (c->copy != NULL)
        local_copy_cancel(c->copy);
    sw_work_abandon(sw_steal(c->step));
    local_copy_unref(sw_steal(c->copy));
    sources_unref(sw_steal(c->sources));
    sw_strs_fini(&c->paused_names);
}

void capture_free(struct capture *c)
{
    release_sources(c);
    sw_timer_fini(&c->pause_limit);
    sw_timer_fini(&c->tick);
    sw_strs_fini(&c->names);
    sw_strs_fini(&c->previous);
    sw_strs_fini(&c->warnings);
    sw_list_del(&c->link);
    sw_free(c->batch);
    sw_free(c);
}

void capture_fail(struct capture *c, const char *why)
{
    SW_CLEANUP(sw_free_ptr) char *text = sw_strdup(why);

    sw_text_repair(text);
    if (c->req != NULL) {
        (void)http_stream_json(c->req,
                               CODEC_WRITE(capture_codec, Swarm__V1__Capture, .error = text));
        http_stream_end(c->req);
    } else {
        log_warn("capture dropped volume=%s reason=\"%s\"", c->names.v[0], text);
        capture_note_dropped(c, text);
    }
    capture_free(c);
}

static void fail_as_busy(struct capture *c)
{
    (void)http_stream_json(c->req,
                           CODEC_WRITE(capture_codec, Swarm__V1__Capture, .busy = true,
                                       .error = CODEC_TEXT("the other captures must end first")));
    http_stream_end(c->req);
    capture_free(c);
}

static bool is_alone(const struct capture *c)
{
    return c->link.next == c->link.prev;
}

static void begin_again(struct capture *c)
{
    release_sources(c);
    c->restarts++;
    go(c, CAPTURE_WAITING);
    sw_timer_start(&c->tick, 0);
}

/* ---- the commands ---------------------------------------------------------------------------- */

static void start_step(struct capture *c, enum capture_state next);

static void add_warning(struct capture *c, const struct sw_err *cause)
{
    struct sw_err shown = *cause;

    sw_text_repair(shown.msg);
    sw_strs_add(&c->warnings, shown.msg);
}

/* The volumes are good even if a command has failed. */
static void on_after(void *arg, const struct sw_err *failed)
{
    struct capture *c = arg;

    c->owes_after = false;
    if (failed != NULL)
        add_warning(c, failed);
    if (c->longest_pause_ns > 0)
        log_info("containers were paused for a backup volume=%s pause_ms=%lld", c->names.v[0],
                 (long long)(c->longest_pause_ns / SW_NS_PER_MS));
    let_client_read(c, reads_in_place(c) ? CAPTURE_READING : CAPTURE_READY);
}

static void run_after(struct capture *c)
{
    go(c, CAPTURE_AFTER);
    hooks_run_after(c->b, on_after, c);
}

static void on_before(void *arg, const struct sw_err *failed)
{
    struct capture *c = arg;
    struct sw_err err;

    if (failed != NULL) {
        capture_fail(c, failed->msg);
        return;
    }
    if (hooks_check_none_skipped(c->b, &err) < 0)
        add_warning(c, &err);
    /* The commands may have taken minutes. */
    if (capture_find_sources(c, &err) < 0)
        capture_fail(c, err.msg);
    else
        start_step(c, CAPTURE_SCANNING);
}

static void run_before(struct capture *c)
{
    sw_strs_fini(&c->warnings);
    go(c, CAPTURE_BEFORE);
    c->owes_after = true;
    hooks_run_before(c->b, &c->names, on_before, c);
}

/* ---- the pause ------------------------------------------------------------------------------- */

static void on_paused(void *arg, const struct sw_err *failed)
{
    if (failed != NULL)
        capture_fail(arg, failed->msg);
    else
        start_step(arg, uses(arg, WAY_TWO_PASSES) ? CAPTURE_MARKING : CAPTURE_PAUSED);
}

static void on_pause_limit(void *arg)
{
    capture_fail(arg, "the pause took " TOO_LONG);
}

static int64_t pause_limit_ns(const struct capture *c)
{
    SW_CLEANUP(writers_fini) struct writers all = { 0 };

    writers_find_for(c->b->a, &c->names, &all);
    return writers_pause_limit_ns(&all, &c->paused_names);
}

static double expected_pause_s(const struct capture *c)
{
    uint64_t bytes = 0;

    if (!uses(c, WAY_TWO_PASSES))
        return (double)local_copy_expected_pause_ns(c->copy) / 1e9;
    for (size_t i = 0; i < c->names.n; i++) {
        const struct local_copy_result *r = local_copy_result(c->copy, i);

        if (in_place_change(c->copy, i) != IN_PLACE_UNCHANGED)
            bytes += c->exported || r->unreliable_ctime ? r->bytes : r->recent_bytes;
    }
    return (double)bytes / READ_BYTES_PER_S;
}

static void begin_pause(struct capture *c)
{
    const double expected_s = expected_pause_s(c);
    const int64_t limit_ns = pause_limit_ns(c);

    /* Otherwise a large database would be paused in vain at every attempt. */
    if (expected_s > (double)limit_ns / 1e9) {
        SW_CLEANUP(sw_free_ptr)
        char *why = sw_asprintf("the pause would take %s %.2f s, which is " TOO_LONG,
                                uses(c, WAY_TWO_PASSES) ? "at least" : "about", expected_s);

        capture_fail(c, why);
        return;
    }
    go(c, CAPTURE_PAUSING);
    c->pause_began_ns = sw_mono_ns();
    c->pause_limit_ns = limit_ns;
    sw_timer_start(&c->pause_limit, (uint64_t)(limit_ns / SW_NS_PER_MS));
    c->pause = volume_pause_writers(c->b->a, &c->paused_names, on_paused, c);
}

static void try_again(struct capture *c, const struct sw_err *cause)
{
    if (++c->attempts == ATTEMPTS_MAX)
        capture_fail(c, cause->msg);
    else if (uses(c, WAY_TWO_PASSES))
        begin_pause(c);
    else
        start_step(c, CAPTURE_COPYING);
}

static void end_pause(struct capture *c)
{
    struct sw_err err;
    const int r = volume_pause_check(c->pause, &err);

    volume_pause_free(sw_steal(c->pause));
    sw_timer_stop(&c->pause_limit);
    c->longest_pause_ns = SW_MAX(c->longest_pause_ns, sw_mono_ns() - c->pause_began_ns);
    if (r < 0)
        try_again(c, &err);
    else
        start_step(c, uses(c, WAY_TWO_PASSES) ? CAPTURE_MARKING_AGAIN : CAPTURE_FINISHING);
}

/* ---- what follows each step ------------------------------------------------------------------ */

static void apply_ways(struct capture *c)
{
    for (size_t i = 0; i < c->names.n; i++) {
        const struct way_volume *w = &c->sources->ways[i];
        SW_CLEANUP(sw_free_ptr)
        char *dir = w->on_own_disk ? volume_temporary_path_in(c->sources->v[i].own_disk) : NULL;

        if (w->way == WAY_LIVE || w->way == WAY_ARCHIVE)
            local_copy_skip(c->copy, i);
        else
            sw_strs_add(&c->paused_names, c->names.v[i]);
        if (dir != NULL)
            local_copy_place(c->copy, i, dir);
    }
    if (uses(c, WAY_PARTIAL_COPY))
        local_copy_set_partial(c->copy);
}

static const char *reason_for_two_passes(const struct capture *c)
{
    size_t i = 0;

    while (c->sources->ways[i].way != WAY_TWO_PASSES)
        i++;
    return c->sources->ways[i].reason;
}

static void on_scanned(struct capture *c)
{
    apply_ways(c);
    if (uses(c, WAY_IN_PLACE))
        run_after(c);
    else if (!uses(c, WAY_TWO_PASSES))
        start_step(c, CAPTURE_COPYING);
    else if (!c->can_confirm)
        capture_fail(c, reason_for_two_passes(c));
    else if (!is_alone(c)) /* the others may have the space, and must not delay the paused pass */
        fail_as_busy(c);
    else
        let_client_read(c, CAPTURE_READING);
}

static enum in_place_change worst_change(const struct capture *c)
{
    enum in_place_change worst = IN_PLACE_UNCHANGED;

    for (size_t i = 0; i < c->names.n; i++)
        worst = SW_MAX(worst, in_place_change(c->copy, i));
    return worst;
}

static void begin_whole_copy(struct capture *c)
{
    c->must_copy = true;
    begin_again(c);
}

static void on_copied(struct capture *c)
{
    if (worst_change(c) == IN_PLACE_CHANGED) /* outside a partial copy */
        begin_whole_copy(c);
    else if (local_copy_needs_pause(c->copy))
        begin_pause(c);
    else
        start_step(c, CAPTURE_FINISHING);
}

static bool has_a_writer_run(const struct capture *c)
{
    SW_CLEANUP(writers_fini) struct writers all = { 0 };

    writers_find_for(c->b->a, &c->names, &all);
    for (size_t i = 0; i < all.n; i++) {
        if ((all.v[i].running || all.v[i].started_ns > c->began_ns) &&
            writer_has_any(&all.v[i], &c->paused_names))
            return true;
    }
    return c->sources->group.has_writer;
}

static void on_compared(struct capture *c)
{
    const enum in_place_change worst = worst_change(c);
    const bool consistent =
        worst == IN_PLACE_UNCHANGED || (worst == IN_PLACE_UNKNOWN && !has_a_writer_run(c));

    if (uses(c, WAY_TWO_PASSES) && consistent)
        run_after(c);
    else if (uses(c, WAY_TWO_PASSES))
        begin_pause(c);
    else if (consistent)
        let_client_read(c, CAPTURE_READY);
    else
        begin_whole_copy(c);
}

static void on_marked(struct capture *c)
{
    let_client_read(c, CAPTURE_READING_PAUSED);
}

static void on_step_failed(struct capture *c, const struct sw_err *failed)
{
    const bool copies = (SW_BIT(c->state) & (TO(COPYING) | TO(PAUSED) | TO(FINISHING))) != 0;

    if (c->state == CAPTURE_FINISHING && failed->code == -EAGAIN) {
        try_again(c, failed);
    } else if (!copies || failed->code != -ENOSPC || !c->can_confirm || c->copy_failed) {
        capture_fail(c, failed->msg);
    } else if (!is_alone(c)) {
        fail_as_busy(c);
    } else {
        c->copy_failed = true;
        begin_again(c);
    }
}

/* ---- the steps, which run on a thread -------------------------------------------------------- */

static const struct step_kind {
    int (*run)(struct local_copy *copy, struct sw_err *err);
    void (*then)(struct capture *c);
} steps[CAPTURE_STATES] = {
    [CAPTURE_SCANNING] = { local_copy_scan, on_scanned },
    [CAPTURE_COPYING] = { local_copy_prepare, on_copied },
    [CAPTURE_PAUSED] = { local_copy_final_pass, end_pause },
    [CAPTURE_FINISHING] = { local_copy_finish, run_after },
    [CAPTURE_COMPARING] = { in_place_compare, on_compared },
    [CAPTURE_MARKING] = { in_place_begin, on_marked },
    [CAPTURE_CHECKING] = { in_place_end, end_pause },
    [CAPTURE_MARKING_AGAIN] = { in_place_finish, run_after },
};

struct step {
    enum capture_state state;
    struct local_copy *copy; /* references */
    struct sources *sources;
};

static void choose_ways(struct sources *s, const struct local_copy *copy)
{
    for (size_t i = 0; i < s->n; i++) {
        const struct local_copy_result *r = local_copy_result(copy, i);

        s->ways[i].bytes = r->path != NULL ? r->bytes : 0;
        s->ways[i].small_bytes = r->path != NULL ? r->small_bytes : 0;
        s->ways[i].n_busy = r->n_busy;
        s->ways[i].busy_bytes = r->recent_bytes;
        s->ways[i].stable = r->fingerprint[0] != '\0';
        s->ways[i].rest_stable = r->rest.stable;
    }
    sources_choose(s);
    if (ways_include(s->ways, s->n, WAY_TWO_PASSES)) {
        local_copy_wait_for_removals(copy);
        sources_choose(s);
    }
}

static int resolve_bind_mounts(const struct sources *s, struct local_copy *copy, struct sw_err *err)
{
    for (size_t i = 0; i < s->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *path = NULL;

        if (s->v[i].bind == NULL)
            continue;
        if (bind_root_resolve(s->v[i].bind, &path, err) < 0)
            return err->code;
        local_copy_set_resolved(copy, i, path);
    }
    return 0;
}

static int step_run(void *data, struct sw_err *err)
{
    const struct step *s = data;

    if (s->state == CAPTURE_SCANNING && resolve_bind_mounts(s->sources, s->copy, err) < 0)
        return err->code;
    if (steps[s->state].run(s->copy, err) < 0)
        return err->code;
    if (s->state == CAPTURE_SCANNING)
        choose_ways(s->sources, s->copy);
    return 0;
}

static void step_free(void *data)
{
    struct step *s = data;

    local_copy_unref(s->copy);
    sources_unref(s->sources);
    sw_free(s);
}

static void on_step(void *arg, void *data, const struct sw_err *failed)
{
    struct capture *c = arg;

    (void)data;
    c->step = NULL;
    if (failed != NULL)
        on_step_failed(c, failed);
    else
        steps[c->state].then(c);
}

static void start_step(struct capture *c, enum capture_state next)
{
    struct step *s = sw_malloc(sizeof(*s));
    const struct sw_work_ops job = { .work = step_run,
                                     .done = on_step,
                                     .free = step_free,
                                     .data = s,
                                     .arg = c,
                                     .deadline_ms = STEP_DEADLINE_MS,
                                     .what = "read the volumes" };
    struct sw_err err;

    *s = (struct step){ next, local_copy_ref(c->copy), sources_ref(c->sources) };
    go(c, next);
    if (sw_work_start(&c->step, c->b->a->loop, &job, &err) < 0) {
        step_free(s);
        capture_fail(c, err.msg);
    }
}

void capture_confirm(struct capture *c)
{
    archive_export_cancel(sw_steal(c->archive));
    start_step(c, c->state == CAPTURE_READING ? CAPTURE_COMPARING : CAPTURE_CHECKING);
}

/* ---- the beginning --------------------------------------------------------------------------- */

/* An upload can take hours, in which the containers may come to need the space of the copy. */
static bool disk_is_running_out(const struct capture *c)
{
    for (size_t i = 0; i < c->names.n; i++) {
        const struct way_volume *w = &c->sources->ways[i];
        struct local_copy_room room;

        if ((w->way != WAY_COPY && w->way != WAY_CLONE && w->way != WAY_PARTIAL_COPY) ||
            local_copy_result(c->copy, i)->path == NULL)
            continue;
        room = local_copy_room(w->on_own_disk ? c->sources->v[i].own_disk : c->b->volumes_dir);
        if (room.available_bytes < room.reserve_bytes / 2)
            return true;
    }
    return false;
}

/* A switchover must not wait for the upload. */
static bool delays_unmount(const struct capture *c)
{
    for (size_t i = 0; i < c->names.n; i++) {
        const struct volume *v = volume_find(c->b->a->volumes, c->names.v[i], VOLUME_FOR_FILES);

        if (c->sources->ways[i].replicated &&
            (v == NULL || v->driver->describe(v).unmount_due ||
             v->driver->describe(v).mount_id != c->sources->v[i].mount_id))
            return c->state == CAPTURE_READING && reads_in_place(c);
    }
    return false;
}

/* With two passes, the "after" commands wait for the client, who must not wait for this capture meanwhile. */
static bool commands_wait_for_client(const struct node_backup *b)
{
    sw_list_each(l, &b->captures)
    {
        const struct capture *c = sw_list_entry(l, struct capture, link);

        if (c->owes_after && capture_is_readable(c))
            return true;
    }
    return false;
}

/* No connection is open between the client's requests, so only this limit detects that it has died. */
static unsigned idle_limit_s(const struct capture *c)
{
    if (c->state != CAPTURE_READING_PAUSED)
        return BACKUP_IDLE_S;
    return c->exported ? PAUSED_UPLOAD_S : PAUSED_IDLE_S;
}

static void on_tick(void *arg)
{
    struct capture *c = arg;

    sw_timer_start(&c->tick, TICK_MS);
    if (c->state == CAPTURE_WAITING && c->b->hooks == NULL)
        run_before(c);
    else if (c->state == CAPTURE_WAITING && commands_wait_for_client(c->b))
        fail_as_busy(c);
    else if (!capture_is_readable(c))
        report_state(c);
    else if (disk_is_running_out(c))
        capture_fail(c, "the local copy was given up: the disk is almost full");
    else if (delays_unmount(c))
        capture_fail(c, "a replicated volume was moved or unmounted during its backup");
    else if (c->archive == NULL && ++c->idle_s > idle_limit_s(c))
        capture_fail(c, "the capture was given up: nobody has fetched it");
}

static struct local_copy *copy_for(const struct capture *c)
{
    SW_CLEANUP(sw_free_ptr) char *dir = volumes_temporary_path(c->b->a->volumes);
    struct local_copy *copy = local_copy_new(dir, LOCAL_COPY_QUIET_S);
    const struct sources *s = c->sources;

    for (size_t i = 0; i < s->n; i++)
        local_copy_add(copy, &(struct local_copy_source){ .name = s->v[i].name,
                                                          .path = s->v[i].path,
                                                          .previous = c->previous.v[i],
                                                          .generation = s->v[i].mount_id,
                                                          .live = s->ways[i].live,
                                                          .may_freeze = s->ways[i].replicated });
    return copy;
}

int capture_find_sources(struct capture *c, struct sw_err *err)
{
    SW_CLEANUP(writers_fini) struct writers all = { 0 };

    sources_unref(c->sources);
    local_copy_unref(sw_steal(c->copy));
    c->sources = sources_new(c->b);
    c->sources->group.must_copy = c->must_copy || !c->can_confirm;
    c->sources->group.copy_failed = c->copy_failed;
    c->began_ns = sw_now_ns();
    c->exported = false;
    writers_find_for(c->b->a, &c->names, &all);
    for (size_t i = 0; i < c->names.n; i++) {
        if (sources_add(c->sources, c->b->a, &all, c->names.v[i], err) < 0)
            return err->code;
    }
    c->copy = copy_for(c);
    return 0;
}

struct capture *capture_new(struct node_backup *b)
{
    struct capture *c = sw_calloc(1, sizeof(*c));
    struct sw_id id;

    c->b = b;
    sw_list_init(&c->link);
    sw_id_random(&id);
    sw_id_format(&id, c->id);
    sw_timer_init(&c->tick, b->a->loop, on_tick, c);
    sw_timer_init(&c->pause_limit, b->a->loop, on_pause_limit, c);
    return c;
}

void capture_start(struct capture *c)
{
    sw_list_push_back(&c->b->captures, &c->link);
    sw_timer_start(&c->tick, 0);
}
