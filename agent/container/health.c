/* SPDX-License-Identifier: Apache-2.0
 * health.c - the probe loop of a running container.
 *
 * Exit 0 is healthy, anything else a failure; `retries` failures in a row make it unhealthy, except
 * within start_period before the first success. A probe that takes longer than its timeout is
 * killed with its process group and counts as a failure. Probing continues while the container is
 * unhealthy, and one success makes it healthy again. A paused container is not probed. A probe
 * that a pause has interrupted is not counted if it fails, and a pause extends start_period.
 * Nor is a probe counted if swarmd has no descriptors for it, or if it fails while others use all
 * processes of the node. Its error cannot tell that, because it may start and then fail to fork.
 * Source: moby daemon/health.go.
 *
 * From the start of a task until its first success, *early probes* run between those regular ones,
 * unless start_interval is set. A success counts like any other. A failure is not even recorded, and
 * does not move the next regular probe, which only waits if the early one is still running. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "agent/container/ctr_priv.h"
#include "agent/container/monitor/listening.h"
#include "agent/container/spec/probe.h"
#include "agent/sandbox/pause_hold.h"
#include "agent/sandbox/process_limit.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "common/rules/service/container_path.h"
#include "proto/data_mount.h"

#define DEFAULT_INTERVAL_NS (30 * SW_NS_PER_S)
#define DEFAULT_TIMEOUT_NS  (30 * SW_NS_PER_S)
#define DEFAULT_RETRIES     3
#define START_INTERVAL_NS   (5 * SW_NS_PER_S)
#define START_TIMEOUT_MS    30000 /* for a probe that has not started when its timeout expires */
#define PROBES_KEPT         5     /* as Docker */
#define OUTPUT_MAX          4096  /* bytes */

#define EARLY_PAUSE_MIN_NS (50 * SW_NS_PER_MS)
#define AGE_PER_PAUSE      10 /* a task is found healthy at most a tenth of its age too late */
#define PAUSE_PER_DURATION 4  /* the early probes of a task run for at most a fifth of the time */
#define TURN_MAX_NS        SW_NS_PER_S /* a probe that hangs delays those of other tasks that long */

struct ctr_health {
    struct ctr *ctr;
    struct sw_timer next;    /* the next probe */
    struct sw_timer timeout; /* of the one that runs */
    struct container_exec *exec;
    bool timed_out;
    bool in_start_period; /* when the current probe began */
    bool output_cut;
    bool succeeded; /* at least once */
    bool stopped;   /* the timers are released, and only the results are kept */
    bool writes_data;
    bool wants_early; /* probes, until the first success */
    bool is_early;    /* the next or current probe */
    bool awaits_port; /* see may_probe_early() */
    struct ctr_listening_query *query;
    int64_t regular_ns;  /* monotonic time at which the next regular probe is due */
    int64_t exec_ns;     /* monotonic time at which the current probe began */
    int64_t duration_ns; /* of the last probe */
    unsigned failures;
    int64_t began_ns;
    int64_t interval_ns, timeout_ns, start_period_ns, start_interval_ns;
    unsigned retries;
    char **argv;
    int64_t probed_ns; /* CLOCK_REALTIME at which the current probe began */
    int64_t paused_ns; /* paused_ns() at that time */
    struct sw_buf output;
    struct ctr_probe log[PROBES_KEPT]; /* oldest first */
    size_t n_log;
};

static const char *status(const struct ctr_health *h)
{
    return h->failures >= h->retries ? "unhealthy" : (h->succeeded ? "healthy" : "starting");
}

void ctr_health_get_info(const struct ctr *ctr, struct ctr_info *out)
{
    const struct ctr_health *h = ctr->health;

    if (h == NULL)
        return;
    out->health = status(h);
    out->health_failures = h->failures;
    out->writes_data = h->writes_data;
    out->probes = h->log;
    out->n_probes = h->n_log;
}

/* ---- results --------------------------------------------------------------------------------- */

/* @why: put before the probe's output; "" for none. */
static char *result_text(struct ctr_health *h, const char *why)
{
    const char *output = sw_buf_str(&h->output);
    char *text = sw_asprintf("%s%s%s%s", why, why[0] != '\0' && output[0] != '\0' ? ": " : "",
                             output, h->output_cut ? "..." : "");

    sw_text_repair(text); /* it is shown in JSON */
    return text;
}

static void record_result(struct ctr_health *h, int exit_code, const char *why)
{
    if (h->is_early && exit_code != 0)
        return;
    if (h->n_log == PROBES_KEPT) {
        sw_free(h->log[0].output);
        memmove(&h->log[0], &h->log[1], sizeof(h->log) - sizeof(h->log[0]));
        h->n_log--;
    }
    h->log[h->n_log++] =
        (struct ctr_probe){ h->probed_ns, sw_now_ns(), exit_code, result_text(h, why) };
}

static void on_output(struct container_exec *x, enum container_stdio which, const uint8_t *p,
                      size_t len, void *data)
{
    struct ctr_health *h = data;

    (void)x;
    (void)which;
    h->output_cut |= len > OUTPUT_MAX - h->output.len;
    sw_buf_add(&h->output, p, SW_MIN(len, OUTPUT_MAX - h->output.len));
}

/* ---- the loop -------------------------------------------------------------------------------- */

static int64_t paused_ns(const struct ctr_health *h)
{
    return h->ctr->container != NULL ? container_paused_ns(h->ctr->container) : 0;
}

static bool is_in_start_period(const struct ctr_health *h)
{
    return h->start_period_ns > 0 && sw_mono_ns() - h->began_ns - paused_ns(h) < h->start_period_ns;
}

static void schedule(struct ctr_health *h)
{
    const bool starting = !h->succeeded && is_in_start_period(h);
    const int64_t now_ns = sw_mono_ns();
    const int64_t pause_ns =
        SW_MAX(SW_MAX(EARLY_PAUSE_MIN_NS, (now_ns - h->began_ns) / AGE_PER_PAUSE),
               h->duration_ns * PAUSE_PER_DURATION);
    int64_t wait_ns;

    if (!h->is_early || h->succeeded)
        h->regular_ns = now_ns + (starting ? h->start_interval_ns : h->interval_ns);
    wait_ns = SW_MAX(h->regular_ns - now_ns, 0);
    h->is_early = h->wants_early && !h->succeeded && pause_ns + h->duration_ns < wait_ns;
    sw_timer_start(&h->next, (uint64_t)((h->is_early ? pause_ns : wait_ns) / SW_NS_PER_MS));
}

static void update_status(struct ctr_health *h, bool ok)
{
    const struct ctr_ops *ops = h->ctr->ops;
    const char *was = status(h);
    bool first = ok && !h->succeeded;
    char action[32];

    h->ctr->table->probe_counts.all++;
    h->ctr->table->probe_counts.failed += !ok;
    if (ok) {
        h->failures = 0;
        h->succeeded = true;
    } else if (h->succeeded || !h->in_start_period) {
        h->failures++;
    }
    schedule(h);
    (void)snprintf(action, sizeof(action), "health_status: %s", status(h));
    if (strcmp(was, status(h)) != 0)
        ctr_emit_action(h->ctr, action);
    if (ops->probed != NULL)
        ops->probed(h->ctr->arg, &h->log[h->n_log - 1]);
    if (ops->health != NULL && (first || h->failures >= h->retries))
        ops->health(h->ctr->arg, ok); /* may stop the health check */
}

static void probe_over(struct ctr_health *h, bool ok)
{
    sw_timer_stop(&h->timeout);
    container_exec_free(sw_steal(h->exec));
    if (h->ctr->container == NULL || container_state(h->ctr->container) == CONTAINER_DEAD)
        return; /* ended with its container, which tells that itself in a moment */
    ok = ok && !h->timed_out;
    h->duration_ns = sw_mono_ns() - h->exec_ns;
    if (h->is_early)
        h->ctr->table->next_early_probe_ns =
            sw_mono_ns() + (ok ? 0 : SW_MIN(h->duration_ns, TURN_MAX_NS));
    if (!ok && (h->is_early || paused_ns(h) != h->paused_ns ||
                process_limit_reached_by_others(h->ctr->container)))
        schedule(h);
    else
        update_status(h, ok);
}

static void on_failed(struct container_exec *x, int exit_code, const struct sw_err *err, void *data)
{
    (void)x;
    record_result(data, exit_code, err->msg);
    probe_over(data, false);
}

static void start_timeout(struct ctr_health *h)
{
    h->timed_out = false;
    sw_timer_start(&h->timeout, (uint64_t)(h->timeout_ns / SW_NS_PER_MS));
}

/* The time that it takes to start a probe on a busy node does not count against its timeout. */
static void on_started(struct container_exec *x, pid_t pid, void *data)
{
    (void)x;
    (void)pid;
    start_timeout(data);
}

static void on_exited(struct container_exec *x, int exit_code, void *data)
{
    struct ctr_health *h = data;
    char timeout[SW_DURATION_MAX];
    char late[SW_DURATION_MAX + 40];

    (void)x;
    sw_duration_format(h->timeout_ns, timeout);
    (void)snprintf(late, sizeof(late), "Health check exceeded timeout (%s)", timeout);
    record_result(h, h->timed_out ? -1 : exit_code, h->timed_out ? late : "");
    probe_over(h, exit_code == 0);
}

static void on_timeout(void *arg)
{
    struct ctr_health *h = arg;
    struct sw_err err;

    if (container_is_paused(h->ctr->container)) { /* the probe is frozen too */
        start_timeout(h);
    } else if (container_exec_signal(h->exec, SIGKILL, &err) == 0) {
        h->timed_out = true;
    } else if (!h->timed_out) { /* it has not started, or its output has not ended yet */
        h->timed_out = true;
        sw_timer_start(&h->timeout, START_TIMEOUT_MS);
    } else {
        record_result(h, -1, "timed out starting health check");
        probe_over(h, false);
    }
}

/* The early probes of a node run one at a time, and a failure is followed by a pause of its own length.
 * The first probe of a task does not wait, because it is often the only one. */
static bool take_turn(const struct ctr_health *h)
{
    if (h->exec_ns != 0 && sw_mono_ns() < h->ctr->table->next_early_probe_ns)
        return false;
    h->ctr->table->next_early_probe_ns = sw_mono_ns() + TURN_MAX_NS;
    return true;
}

static void probe(struct ctr_health *h)
{
    struct container_exec_options o = { .argv = (const char *const *)h->argv };
    struct container_exec_events e = { .started = on_started,
                                       .failed = on_failed,
                                       .output = on_output,
                                       .exited = on_exited,
                                       .data = h };
    struct sw_err err;

    if (h->ctr->container == NULL || h->ctr->stage != CTR_RUNNING)
        return;
    if (container_is_paused(h->ctr->container) || (h->is_early && !take_turn(h))) {
        schedule(h);
        return;
    }
    h->probed_ns = sw_now_ns();
    h->exec_ns = sw_mono_ns();
    h->paused_ns = paused_ns(h);
    h->in_start_period = is_in_start_period(h);
    h->output_cut = false;
    sw_buf_clear(&h->output);
    if (container_exec(&h->exec, h->ctr->container, &o, &e, &err) < 0) {
        h->exec = NULL;
        record_result(h, -1, err.msg);
        if (h->is_early || err.code == -EMFILE || err.code == -ENFILE)
            schedule(h);
        else
            update_status(h, false);
        return;
    }
    start_timeout(h);
}

/* Many checks pass too soon, and work only because the first regular probe comes late. The images of
 * PostgreSQL and MySQL create their database with a temporary server, which answers on the Unix
 * socket but not on TCP. */
static bool may_probe_early(const struct ctr_health *h, const struct ctr_listening *found)
{
    const struct ctr_ops *ops = h->ctr->ops;

    return (found->n > 0 || !h->awaits_port) && ops->may_probe_early != NULL &&
           ops->may_probe_early(h->ctr->arg, found);
}

static void on_listed(void *arg, const struct ctr_listening *found)
{
    struct ctr_health *h = arg;

    h->query = NULL;
    if (may_probe_early(h, found))
        probe(h);
    else
        schedule(h);
}

static void on_next(void *arg)
{
    static const struct ctr_listening no_ports;
    struct ctr_health *h = arg;

    if (!h->is_early || may_probe_early(h, &no_ports)) {
        probe(h);
        return;
    }
    h->query = ctr_listening_query(h->ctr, false, on_listed, h);
    if (h->query == NULL) {
        h->wants_early = false;
        schedule(h);
    }
}

static int64_t or_default(int64_t v, int64_t fallback)
{
    return v > 0 ? v : fallback;
}

/* @image: NULL if it has been removed, in which case it may have had a VOLUME. */
static bool writes_data(const Swarm__V1__ContainerSpec *c, const struct image_config *image)
{
    for (size_t i = 0; i < c->n_mounts; i++) {
        if (!c->mounts[i]->read_only && data_mount_kind(c->mounts[i]) != DATA_MOUNT_NONE)
            return true;
    }
    for (size_t i = 0; image != NULL && i < image->n_volumes; i++) {
        bool is_data = !sw_container_path_is_temporary(image->volumes[i]);

        for (size_t k = 0; k < c->n_mounts; k++) /* a mount replaces the image's volume */
            is_data &= !sw_container_path_equal(c->mounts[k]->target, image->volumes[i]);
        if (is_data)
            return true;
    }
    return image == NULL;
}

static bool exposes_tcp_port(const struct image_config *image)
{
    for (size_t i = 0; image != NULL && i < image->n_ports; i++) {
        if (strstr(image->ports[i], "/tcp") != NULL)
            return true;
    }
    return false;
}

/* Merges the container's health check with the image's. @image: NULL if it has been removed. */
static void begin(struct ctr *ctr, const struct image_config *image)
{
    struct probe_config c;
    struct ctr_health *h;
    char **argv;

    probe_merge(&c, ctr_spec(ctr)->container->health, image);
    argv = probe_argv(&c, image);
    if (argv == NULL)
        return;
    h = sw_calloc(1, sizeof(*h));
    h->argv = argv;
    sw_timer_init(&h->next, ctr->table->o.loop, on_next, h);
    sw_timer_init(&h->timeout, ctr->table->o.loop, on_timeout, h);
    h->ctr = ctr;
    h->writes_data = writes_data(ctr_spec(ctr)->container, image);
    h->awaits_port =
        exposes_tcp_port(image) || ctr_spec(ctr)->n_ports > 0 || ctr_spec(ctr)->n_mesh_ports > 0;
    /* Not after an adoption, which would probe all containers of the node at once. */
    h->wants_early = ctr->ops->may_probe_early != NULL && ctr->work == CTR_WORK_START &&
                     c.start_interval_ns == 0;
    h->interval_ns = or_default(c.interval_ns, DEFAULT_INTERVAL_NS);
    h->timeout_ns = or_default(c.timeout_ns, DEFAULT_TIMEOUT_NS);
    h->start_period_ns = c.start_period_ns;
    h->start_interval_ns = or_default(c.start_interval_ns, START_INTERVAL_NS);
    h->retries = (unsigned)or_default(c.retries, DEFAULT_RETRIES);
    h->began_ns = sw_mono_ns();
    ctr->health = h;
    schedule(h);
}

void ctr_health_start(struct ctr *ctr)
{
    struct image_config *image;

    if (ctr->health != NULL)
        return;
    image = ctr_image(ctr);
    begin(ctr, image);
    image_config_free(image);
}

void ctr_health_stop(struct ctr *ctr)
{
    struct ctr_health *h = ctr->health;

    if (h == NULL || h->stopped)
        return;
    h->stopped = true;
    ctr_listening_cancel(sw_steal(h->query));
    sw_timer_fini(&h->next);
    sw_timer_fini(&h->timeout);
    container_exec_free(sw_steal(h->exec));
}

void ctr_health_free(struct ctr *ctr)
{
    struct ctr_health *h = ctr->health;

    if (h == NULL)
        return;
    ctr_health_stop(ctr);
    probe_argv_free(h->argv);
    sw_buf_fini(&h->output);
    for (size_t i = 0; i < h->n_log; i++)
        sw_free(h->log[i].output);
    sw_free(sw_steal(ctr->health));
}

struct ctr_probe_counts ctr_table_probe_counts(const struct ctr_table *table)
{
    return table->probe_counts;
}
