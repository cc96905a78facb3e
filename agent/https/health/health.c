/* SPDX-License-Identifier: Apache-2.0
 *
 * How it works. Two kinds of job run on other threads, at most one of each at a time. A check makes the
 * requests. An update brings the redirect and the file into line with the order and the proxies; it
 * must not wait for a check, because the proxy that gets the redirected connections may be stopping. */
#include "agent/https/health/health.h"

#include <string.h>

#include "agent/base/problem/problem.h"
#include "agent/https/health/check.h"
#include "agent/https/health/file.h"
#include "agent/https/health/redirect.h"
#include "agent/net/net_https.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/timer.h"
#include "common/io/work.h"
#include "common/log/log.h"
#include "common/rules/https/health.h"
#include "proto/pb.h"

#define PROBLEM         "https-failing"
#define PROBLEM_MS      20000 /* for which the state must be FAILING */
#define INTERVAL_MIN_MS 1000
#define RETRY_MS        1000

struct https_health {
    struct https_health_options o;
    Swarm__V1__HttpsHealthOrder *order; /* NULL: HTTPS is disabled */
    struct net_ingress_watch watch;
    struct health_proxies proxies;

    struct health_verdict verdict;
    int64_t failing_ms; /* since when the reported state is FAILING */
    struct sw_timer check_timer;
    struct sw_work *check;

    struct sw_timer update_timer;
    struct sw_work *update;
    bool update_again;
    bool may_redirect; /* the rules of redirect.h may exist */
    int64_t draining_since_ns;
};

struct check_job {
    struct health_check check;
    struct health_result result;
};

struct update_job {
    char *run_dir;
    Swarm__V1__HttpsHealthFile *file;
    struct health_proxy_list proxies;
    bool may_redirect;
};

static bool must_drain(const Swarm__V1__HttpsHealthOrder *order)
{
    return order != NULL && order->drain;
}

static void update_soon(struct https_health *h)
{
    h->update_again = h->update != NULL;
    if (h->update == NULL)
        sw_timer_start(&h->update_timer, 0);
}

/* ---- checks ---------------------------------------------------------------------------------- */

static int check_run(void *data, struct sw_err *err)
{
    struct check_job *j = data;

    (void)err;
    j->result = health_check_run(&j->check);
    return 0;
}

static void check_free(void *data)
{
    struct check_job *j = data;

    pb_free(j->check.order);
    sw_free(j->check.conflict);
    sw_free(j->check.tls_program);
    sw_free(j);
}

/* A taken port already is the problem "port-conflict", and a missing proxy one of its service. */
static void update_problem(struct https_health *h)
{
    const struct health_result *r = &h->verdict.reported;

    if (r->state != HEALTH_STATE(FAILING) || r->port_taken || must_drain(h->order))
        h->failing_ms = 0;
    else if (h->failing_ms == 0)
        h->failing_ms = sw_mono_ms();
    if (h->failing_ms != 0 && sw_mono_ms() - h->failing_ms >= PROBLEM_MS)
        problem_set(PROBLEM, 0, PROBLEM_WARNING, "%s", r->error);
    else
        problem_clear(PROBLEM, 0);
}

static void check_done(void *arg, void *data, const struct sw_err *err)
{
    const struct health_result *r = &((const struct check_job *)data)->result;
    struct https_health *h = arg;
    const uint64_t interval_ms = SW_MAX(h->order->interval_ms, (uint32_t)INTERVAL_MIN_MS);

    (void)err;
    h->check = NULL;
    /* A rebuild of the table has removed the redirect, or a cancelled shutdown has left one. */
    if (r->state == (h->order->drain ? HEALTH_STATE(SERVING) : HEALTH_STATE(DRAINING)) ||
        (r->state == HEALTH_STATE(FAILING) && h->order->drain)) {
        if (r->state != h->verdict.last)
            h->draining_since_ns = 0;
        h->may_redirect = true;
        update_soon(h);
    }
    if (health_verdict_add(&h->verdict, r, sw_mono_ms()))
        h->o.on_change(h->o.arg);
    update_problem(h);
    sw_timer_start(&h->check_timer,
                   health_verdict_pause_ms(&h->verdict, interval_ms, sw_mono_ms()));
}

static void start_check(void *arg)
{
    struct https_health *h = arg;
    struct check_job *j = sw_calloc(1, sizeof(*j));
    const struct sw_work_ops ops = { .work = check_run,
                                     .done = check_done,
                                     .free = check_free,
                                     .data = j,
                                     .arg = h,
                                     .what = "check ports 80 and 443" };
    struct sw_err ignored;

    j->check = (struct health_check){
        .order = pb_clone(h->order),
        .proxies = health_proxies_list(&h->proxies),
        .advertised = h->o.advertised(h->o.arg),
        .conflict = net_port_conflict(h->o.net, h->order->service),
        .tls_program = sw_asprintf("%s/swarm-tls", h->o.libexec_dir),
    };
    if (sw_work_start(&h->check, h->o.loop, &ops, &ignored) < 0) {
        check_free(j);
        sw_timer_start(&h->check_timer, RETRY_MS);
    }
}

/* The result of a check that is under way would be out of date. */
static void check_now(struct https_health *h)
{
    sw_work_abandon(sw_steal(h->check));
    if (h->order != NULL)
        sw_timer_start(&h->check_timer, 0);
    else
        sw_timer_stop(&h->check_timer);
}

/* ---- updates --------------------------------------------------------------------------------- */

static int update_run(void *data, struct sw_err *err)
{
    const struct update_job *j = data;
    Swarm__V1__HttpsHealthFile *file = j->file;

    if (!must_drain(file->order)) {
        file->draining_since_ns = 0;
        if (j->may_redirect)
            health_redirect_stop();
    } else if (health_redirect_start(file->order, &j->proxies, err) < 0) {
        log_debug("the HTTPS health check cannot be made to fail: %s", err->msg);
        file->draining_since_ns = 0;
    } else if (file->draining_since_ns == 0) {
        file->draining_since_ns = (uint64_t)sw_now_ns();
    }
    health_file_save(j->run_dir, file);
    return 0;
}

static void update_free(void *data)
{
    struct update_job *j = data;

    sw_free(j->run_dir);
    pb_free(j->file);
    sw_free(j);
}

static void update_done(void *arg, void *data, const struct sw_err *err)
{
    const struct update_job *j = data;
    struct https_health *h = arg;
    const bool was_draining = h->draining_since_ns != 0;

    (void)err;
    h->update = NULL;
    h->draining_since_ns = (int64_t)j->file->draining_since_ns;
    if (was_draining != (h->draining_since_ns != 0))
        check_now(h);
    if (h->update_again)
        update_soon(h);
}

static Swarm__V1__HttpsHealthFile *file_of(const struct https_health *h,
                                           const struct health_proxy_list *proxies)
{
    Swarm__V1__HttpsHealthFile *file = pb_new(&swarm__v1__https_health_file__descriptor);

    file->order = h->order != NULL ? pb_clone(h->order) : NULL;
    file->draining_since_ns = (uint64_t)h->draining_since_ns;
    for (size_t i = 0; i < proxies->n_remote; i++) {
        Swarm__V1__ProxyAddress *a = pb_new(&swarm__v1__proxy_address__descriptor);

        pb_set_string(&a->ip4, sw_ip_text(proxies->v[i].ip4).s);
        pb_set_string(&a->ip6, sw_ip_text(proxies->v[i].ip6).s);
        pb_add(&file->n_proxies, &file->proxies, a);
    }
    return file;
}

static void start_update(void *arg)
{
    struct https_health *h = arg;
    struct update_job *j = sw_calloc(1, sizeof(*j));
    const struct sw_work_ops ops = { .work = update_run,
                                     .done = update_done,
                                     .free = update_free,
                                     .data = j,
                                     .arg = h,
                                     .what = "update the HTTPS health check" };
    struct sw_err ignored;

    j->run_dir = sw_strdup(h->o.run_dir);
    j->proxies = health_proxies_list(&h->proxies);
    j->file = file_of(h, &j->proxies);
    j->may_redirect = h->may_redirect;
    if (sw_work_start(&h->update, h->o.loop, &ops, &ignored) == 0) {
        h->may_redirect = must_drain(h->order);
        return;
    }
    update_free(j);
    sw_timer_start(&h->update_timer, RETRY_MS);
}

/* ---- events ---------------------------------------------------------------------------------- */

/* While all is well, a changed proxy must not make every node of the cluster check at once. */
static void on_proxies(struct https_health *h)
{
    update_soon(h);
    if (!health_state_works(h->verdict.last) || health_proxies_list(&h->proxies).n == 0)
        check_now(h);
}

static void on_table(void *arg, const Swarm__V1__NetworkTableDiff *diff)
{
    struct https_health *h = arg;

    if (health_proxies_on_table(&h->proxies, diff))
        on_proxies(h);
}

static void on_silent(void *arg, uint64_t node, bool silent)
{
    struct https_health *h = arg;

    if (health_proxies_on_silent(&h->proxies, node, silent))
        on_proxies(h);
}

static void on_synced(void *arg)
{
    on_proxies(arg);
}

static void follow_service(struct https_health *h)
{
    health_proxies_fini(&h->proxies);
    h->verdict = (struct health_verdict){ 0 };
    if (h->order != NULL)
        h->proxies =
            (struct health_proxies){ .service = h->order->service, .node = h->order->node };
    net_watch_ingress(h->o.net, NET_WATCHER_HEALTH, h->order != NULL ? &h->watch : NULL);
    h->o.on_change(h->o.arg);
}

static bool has_same_addresses(const Swarm__V1__HttpsHealthOrder *a,
                               const Swarm__V1__HttpsHealthOrder *b)
{
    if (a->n_host_ips != b->n_host_ips)
        return false;
    for (size_t i = 0; i < a->n_host_ips; i++) {
        if (strcmp(a->host_ips[i], b->host_ips[i]) != 0)
            return false;
    }
    return true;
}

void https_health_assign(struct https_health *h, const Swarm__V1__HttpsHealthOrder *order)
{
    const bool has_new_addresses =
        h->order != NULL && order != NULL && !has_same_addresses(h->order, order);

    if (pb_equal(h->order, order))
        return;
    pb_free(h->order);
    h->order = order != NULL ? pb_clone(order) : NULL;
    if (order == NULL || order->service != h->proxies.service || order->node != h->proxies.node)
        follow_service(h);
    if (has_new_addresses) {
        health_verdict_forget(&h->verdict);
        h->o.on_change(h->o.arg);
    }
    update_problem(h);
    update_soon(h);
    check_now(h);
}

void https_health_describe(const struct https_health *h, Swarm__V1__NodeDescription *d)
{
    if (h->order == NULL)
        return;
    d->https_health = pb_new(&swarm__v1__https_health__descriptor);
    d->https_health->state = h->verdict.reported.state;
    pb_set_string(&d->https_health->error, h->verdict.reported.error);
}

enum address_service https_health_service(const struct https_health *h, struct sw_ip ip,
                                          bool connected)
{
    if (h->order == NULL || !sw_https_uses_address(h->order->host_ips, h->order->n_host_ips, ip) ||
        health_state_works(h->verdict.last))
        return ADDRESS_SERVES;
    /* With a session, the node's table is current, so no other node has a proxy either. */
    if (h->verdict.reported.state == HEALTH_STATE(NO_PROXY))
        return connected ? ADDRESS_MAY_SERVE : ADDRESS_CANNOT_SERVE;
    return h->verdict.reported.state == HEALTH_STATE(FAILING) ? ADDRESS_CANNOT_SERVE
                                                              : ADDRESS_MAY_SERVE;
}

struct https_health *https_health_new(const struct https_health_options *o)
{
    struct https_health *h = sw_calloc(1, sizeof(*h));

    h->o = *o;
    h->watch = (struct net_ingress_watch){ on_table, on_silent, on_synced, h };
    sw_timer_init(&h->check_timer, o->loop, start_check, h);
    sw_timer_init(&h->update_timer, o->loop, start_update, h);
    return h;
}

void https_health_start(struct https_health *h)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__HttpsHealthFile *file = health_file_load(h->o.run_dir);

    if (file == NULL)
        return;
    h->may_redirect = true;
    https_health_assign(h, file->order);
}

void https_health_free(struct https_health *h)
{
    if (h == NULL)
        return;
    net_watch_ingress(h->o.net, NET_WATCHER_HEALTH, NULL);
    sw_work_abandon(h->check);
    sw_work_abandon(h->update);
    sw_timer_fini(&h->check_timer);
    sw_timer_fini(&h->update_timer);
    health_proxies_fini(&h->proxies);
    pb_free(h->order);
    sw_free(h);
}
