/* SPDX-License-Identifier: Apache-2.0
 * process.c - the supervisor of a plugin's sandbox.
 *
 * How it works. A request only sets @wanted. The timer then runs on_timer(), which takes the next
 * step toward it; so do the ends of the steps.
 *
 *   STOPPED --> MOUNTING --> STARTING --listens--> RUNNING
 *      ^           ^            \--------------------+--------------------\
 *      |           |                           not wanted                exits
 *      |        BACKOFF                              v                     v
 *      |           ^                              STOPPING ---------> READING_LOG
 *      |           \------------------- wanted ----------------------------+
 *      \------ UNMOUNTING <----------- not wanted -------------------------/
 *
 * A start that somebody waits for has a deadline and is not repeated. Any other may take as long
 * as it needs, for example for the network after a reboot. */
#include "agent/storage/plugin/process.h"

#include <assert.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "agent/storage/plugin/managed_priv.h"
#include "agent/storage/plugin/propagated.h"
#include "agent/storage/plugin/spec.h"
#include "common/base/time.h"
#include "common/io/backoff.h"
#include "common/io/file.h"
#include "common/io/remove.h"
#include "common/io/timer.h"
#include "common/io/unixsock.h"
#include "common/io/work.h"
#include "common/json/member.h"
#include "common/log/log.h"
#include "common/rules/shown_text.h"

#define POLL_MIN_MS    10
#define POLL_MAX_MS    1000
#define BACKOFF_MIN_MS 200
#define BACKOFF_MAX_MS 60000
#define STABLE_MS      10000 /* a run of this length resets the backoff, as for containers */
#define STOP_MS        (CONTAINER_GRACE_MS + 20000)
#define MOUNT_MS       30000
#define QUOTED_BYTES   200

enum process_state {
    STOPPED,
    MOUNTING,
    STARTING,
    RUNNING,
    STOPPING,
    READING_LOG,
    BACKOFF,
    UNMOUNTING
};

static const struct sw_state states[] = {
    [STOPPED] = { "stopped", SW_BIT(MOUNTING) | SW_BIT(STARTING) /* by adoption */ },
    [MOUNTING] = { "mounting", SW_BIT(STARTING) | SW_BIT(BACKOFF) | SW_BIT(UNMOUNTING) },
    [STARTING] = { "starting", SW_BIT(RUNNING) | SW_BIT(STOPPING) | SW_BIT(READING_LOG) },
    [RUNNING] = { "running", SW_BIT(STOPPING) | SW_BIT(READING_LOG) },
    [STOPPING] = { "stopping", SW_BIT(READING_LOG) },
    [READING_LOG] = { "reading-log", SW_BIT(BACKOFF) | SW_BIT(UNMOUNTING) },
    [BACKOFF] = { "backoff", SW_BIT(MOUNTING) | SW_BIT(UNMOUNTING) },
    [UNMOUNTING] = { "unmounting", SW_BIT(STOPPED) },
};

struct plugin_process {
    struct managed_plugin *plugin;
    enum process_state state;
    int64_t entered_ns; /* monotonic time at which @state began */
    bool wanted;
    struct sw_timer timer;
    struct sw_backoff backoff;
    struct container *sandbox; /* in STARTING, RUNNING and STOPPING */
    struct sw_work *job;       /* in MOUNTING and UNMOUNTING */
    struct container_log *log; /* in READING_LOG */
    struct sw_err failure;     /* of the last run; code 0 if there was none */
    plugin_process_done *done; /* of the pending request, or NULL */
    void *arg;
    int64_t timeout_ms; /* of a pending start */
};

static const char *name_of(const struct plugin_process *p)
{
    return sw_json_text(p->plugin->record, "Name");
}

static int64_t elapsed_ms(const struct plugin_process *p)
{
    return (sw_mono_ns() - p->entered_ns) / SW_NS_PER_MS;
}

static void go(struct plugin_process *p, enum process_state next)
{
    assert(states[p->state].next & SW_BIT(next));
    assert((p->sandbox != NULL) == (next == STARTING || next == RUNNING || next == STOPPING));
    log_debug("plugin %s: %s -> %s", name_of(p), states[p->state].name, states[next].name);
    p->state = next;
    p->entered_ns = sw_mono_ns();
    sw_timer_start(&p->timer, 0);
}

/* May free @p. */
static void answer(struct plugin_process *p)
{
    plugin_process_done *done = p->done;
    const struct sw_err failure = p->failure;

    p->done = NULL;
    if (done != NULL)
        done(p->arg, failure.code != 0 ? &failure : NULL);
}

/* ---- the directories, on a thread ---- */

struct mount_job {
    char *bundle, *socket_dir, *mount_dir;
};

static int mount_work(void *data, struct sw_err *err)
{
    const struct mount_job *job = data;

    if (sw_dir_make(job->bundle, 0700, err) < 0 || sw_dir_make(job->socket_dir, 0700, err) < 0)
        return err->code;
    return propagated_mount(job->mount_dir, err);
}

static int unmount_work(void *data, struct sw_err *err)
{
    const struct mount_job *job = data;

    /* The unmount comes last: if it outlasts its deadline, a new process may have a socket here. */
    const int r = sw_remove_tree(job->socket_dir, err);

    return propagated_unmount(job->mount_dir, err) < 0 ? err->code : r;
}

static void mount_job_free(void *data)
{
    struct mount_job *job = data;

    sw_free(job->bundle);
    sw_free(job->socket_dir);
    sw_free(job->mount_dir);
    sw_free(job);
}

static void on_mounted(void *arg, void *data, const struct sw_err *err);

static void on_unmounted(void *arg, void *data, const struct sw_err *err)
{
    struct plugin_process *p = arg;

    (void)data;
    p->job = NULL;
    if (err != NULL)
        log_warn("cannot clean up after plugin=%s: %s", name_of(p), err->msg);
    go(p, STOPPED);
}

/* Enters MOUNTING if the plugin is wanted, and otherwise UNMOUNTING. */
static void start_mount_job(struct plugin_process *p)
{
    struct mount_job *job = sw_malloc(sizeof(*job));
    const struct sw_work_ops ops = { .work = p->wanted ? mount_work : unmount_work,
                                     .done = p->wanted ? on_mounted : on_unmounted,
                                     .free = mount_job_free,
                                     .data = job,
                                     .arg = p,
                                     .deadline_ms = MOUNT_MS,
                                     .what = "change the propagated mount" };
    struct sw_err err;

    *job = (struct mount_job){ managed_bundle(p->plugin), managed_socket_dir(p->plugin),
                               managed_mount_dir(p->plugin) };
    go(p, p->wanted ? MOUNTING : UNMOUNTING);
    if (sw_work_start(&p->job, p->plugin->all->o.loop, &ops, &err) < 0) {
        mount_job_free(job);
        ops.done(p, NULL, &err);
    }
}

/* ---- the end of a run ---- */

static void record_failure(struct plugin_process *p, const struct sw_err *err)
{
    if (!p->wanted || p->state == STOPPING)
        return;
    sw_err_set(&p->failure, SW_E_INTERNAL, "plugin %s: %s", name_of(p), err->msg);
    p->wanted = p->done == NULL;
}

static void restart_or_unmount(struct plugin_process *p)
{
    uint64_t delay_ms = 0;

    if (!p->wanted) {
        start_mount_job(p);
        return;
    }
    if (p->failure.code != 0) {
        delay_ms = sw_backoff_next(&p->backoff, sw_random_unit());
        log_warn("restarting in %u ms: %s", (unsigned)delay_ms, p->failure.msg);
        p->failure.code = 0;
    }
    go(p, BACKOFF);
    sw_timer_start(&p->timer, delay_ms);
}

/* Clients remove a plugin whose installation fails, so its log cannot be read afterwards. */
static void on_last_line(struct container_log *log, int status,
                         const struct container_log_entry *entries, size_t n, void *data)
{
    struct plugin_process *p = data;
    const struct sw_err cause = p->failure;

    (void)status;
    if (n > 0 && entries[0].len > 0 && cause.code != 0) {
        const size_t len = entries[0].len - (entries[0].p[entries[0].len - 1] == '\n');

        sw_err_set(&p->failure, cause.code, "%s; last output: %.*s", cause.msg,
                   (int)SW_MIN(len, (size_t)QUOTED_BYTES), (const char *)entries[0].p);
        sw_shown_text(p->failure.msg, sizeof(p->failure.msg));
    }
    container_log_close(log);
    p->log = NULL;
    restart_or_unmount(p);
}

/* @started_ns is when the program was executed, or 0 if that is unknown. */
static void end_run(struct plugin_process *p, int64_t started_ns)
{
    const struct container_log_options last = {
        .out = true, .err = true, .since_ns = started_ns, .tail = 1
    };
    SW_CLEANUP(sw_free_ptr) char *bundle = managed_bundle(p->plugin);
    struct sw_err ignored;

    if (p->state == RUNNING && elapsed_ms(p) >= STABLE_MS)
        sw_backoff_reset(&p->backoff);
    container_free(sw_steal(p->sandbox));
    go(p, READING_LOG);
    if (p->failure.code != 0 && started_ns != 0 &&
        container_log_open(&p->log, p->plugin->all->o.host, bundle, &last, &ignored) == 0)
        container_log_next(p->log, on_last_line, p);
    else
        restart_or_unmount(p);
}

static void on_failed(struct container *c, int exit_code, const struct sw_err *err, void *data)
{
    (void)c;
    (void)exit_code;
    record_failure(data, err);
    end_run(data, 0);
}

static void on_exited(struct container *c, const struct container_exit *exit, void *data)
{
    struct sw_err err;

    (void)c;
    sw_err_set(&err, SW_E_INTERNAL, "exited with status %d", exit->code);
    if (!exit->interrupted)
        record_failure(data, &err);
    end_run(data, exit->started_ns);
}

static void stop_sandbox(struct plugin_process *p)
{
    struct sw_err ignored; /* if the shim is gone, on_exited() follows anyway */

    /* A plugin that has never listened has nothing to save. */
    (void)container_stop(p->sandbox, 0, p->failure.code != 0 ? 0 : -1, &ignored);
    go(p, STOPPING);
}

/* ---- the start of a run ---- */

static int adopt_sandbox(struct plugin_process *p, struct sw_err *err)
{
    const struct container_events events = { .failed = on_failed, .exited = on_exited, .data = p };
    SW_CLEANUP(sw_free_ptr) char *bundle = managed_bundle(p->plugin);

    return container_adopt(&p->sandbox, p->plugin->all->o.host,
                           sw_json_text(p->plugin->record, "Sandbox"), bundle, &events, err);
}

static int find_layers(const struct managed_plugin *plugin, struct sw_strs *out, struct sw_err *err)
{
    struct image_config *image = NULL;

    if (managed_open_images(plugin->all, err) < 0 ||
        image_resolve(plugin->all->images, sw_json_text(plugin->record, "Image"), &image, err) < 0)
        return err->code;
    for (size_t i = 0; i < image->n_lower; i++)
        sw_strs_add(out, image->lower[i]);
    if (image->n_lower == 0)
        sw_strs_add(out, image->no_layers);
    image_config_free(image);
    return 0;
}

static int create_sandbox(struct plugin_process *p, const struct mount_job *dirs,
                          struct sw_err *err)
{
    const struct container_events events = { .failed = on_failed, .exited = on_exited, .data = p };
    const json_t *record = p->plugin->record;
    SW_CLEANUP(plugin_spec_fini) struct plugin_spec spec = { 0 };
    SW_CLEANUP(sw_strs_fini) struct sw_strs layers = { 0 };
    SW_CLEANUP(sw_free_ptr) char *upper = managed_upper_dir(p->plugin);
    SW_CLEANUP(sw_free_ptr) char *work = sw_asprintf("%s/work", dirs->bundle);
    SW_CLEANUP(sw_free_ptr) char *socket = managed_socket(p->plugin);
    char hostname[256] = "";
    int r;

    if (plugin_spec_init(&spec, json_object_get(record, "Config"),
                         json_object_get(record, "Values"), err) < 0 ||
        find_layers(p->plugin, &layers, err) < 0)
        return err->code;
    plugin_spec_add_standard_mounts(&spec, dirs->socket_dir, dirs->mount_dir);
    /* The plugins of cloud providers look up their server by its host name. */
    (void)gethostname(hostname, sizeof(hostname) - 1);
    spec.container.hostname = hostname;
    spec.container.id = sw_json_text(record, "Sandbox");
    spec.container.bundle = dirs->bundle;
    spec.container.lower = (const char *const *)layers.v;
    spec.container.upper = upper;
    spec.container.work = work;
    r = container_create(&p->sandbox, p->plugin->all->o.host, &spec.container, &events, err);
    if (r == 0)
        (void)unlink(socket); /* of a crashed process; bind(2) would fail */
    return r == SW_E_CONFLICT ? adopt_sandbox(p, err) : r;
}

static void on_mounted(void *arg, void *data, const struct sw_err *err)
{
    struct plugin_process *p = arg;
    struct sw_err create_err;

    p->job = NULL;
    if (err == NULL && create_sandbox(p, data, &create_err) == 0) {
        go(p, STARTING);
        return;
    }
    record_failure(p, err != NULL ? err : &create_err);
    restart_or_unmount(p);
}

static void poll_socket(struct plugin_process *p)
{
    SW_CLEANUP(sw_free_ptr) char *socket = managed_socket(p->plugin);
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    const int64_t pause_ms = POLL_MIN_MS + elapsed_ms(p) / 10;
    struct sw_err err;
    const int r = sw_unix_connect(socket, &fd, &err);

    if (r == 0) {
        go(p, RUNNING);
        managed_register(p->plugin);
    } else if (p->done != NULL && (r == -ENAMETOOLONG || elapsed_ms(p) >= p->timeout_ms)) {
        sw_err_wrap(&err, "not listening after %d s", (int)(elapsed_ms(p) / 1000));
        record_failure(p, &err);
        stop_sandbox(p);
    } else {
        if (container_state(p->sandbox) == CONTAINER_CREATED)
            (void)container_start(p->sandbox, &err); /* repeated by the next poll if it fails */
        sw_timer_start(&p->timer, (uint64_t)SW_MIN(pause_ms, (int64_t)POLL_MAX_MS));
    }
}

/* ---- requests ---- */

static void on_timer(void *arg)
{
    struct plugin_process *p = arg;

    switch (p->state) {
    case STOPPED:
        if (p->wanted)
            start_mount_job(p);
        else
            answer(p);
        break;
    case STARTING:
    case RUNNING:
        if (!p->wanted)
            stop_sandbox(p);
        else if (p->state == STARTING)
            poll_socket(p);
        else
            answer(p);
        break;
    case STOPPING:
        if (elapsed_ms(p) < STOP_MS) {
            sw_timer_start(&p->timer, POLL_MAX_MS);
            break;
        }
        log_warn("process did not exit after SIGKILL plugin=%s", name_of(p));
        end_run(p, 0);
        break;
    case BACKOFF:
        start_mount_job(p);
        break;
    case MOUNTING:
    case READING_LOG:
    case UNMOUNTING:
        break;
    }
}

static void request(struct plugin_process *p, bool wanted, plugin_process_done *done, void *arg)
{
    assert(p->done == NULL);
    p->wanted = wanted;
    p->done = done;
    p->arg = arg;
    p->failure.code = 0;
    sw_backoff_init(&p->backoff, BACKOFF_MIN_MS, BACKOFF_MAX_MS);
    sw_timer_start(&p->timer, 0);
}

void plugin_process_start(struct plugin_process *p, int64_t timeout_ms, plugin_process_done *done,
                          void *arg)
{
    p->timeout_ms = timeout_ms;
    request(p, true, done, arg);
}

void plugin_process_stop(struct plugin_process *p, plugin_process_done *done, void *arg)
{
    request(p, false, done, arg);
}

struct plugin_process *plugin_process_new(struct managed_plugin *plugin)
{
    struct plugin_process *p = sw_calloc(1, sizeof(*p));
    struct sw_err err;

    p->plugin = plugin;
    sw_timer_init(&p->timer, plugin->all->o.loop, on_timer, p);
    request(p, managed_is_enabled(plugin), NULL, NULL);
    if (adopt_sandbox(p, &err) == 0)
        go(p, STARTING);
    else if (err.code != SW_E_NOT_FOUND)
        log_warn("cannot adopt plugin=%s: %s", name_of(p), err.msg);
    return p;
}

void plugin_process_free(struct plugin_process *p)
{
    sw_work_abandon(p->job);
    container_log_close(p->log);
    container_free(p->sandbox);
    sw_timer_fini(&p->timer);
    sw_free(p);
}
