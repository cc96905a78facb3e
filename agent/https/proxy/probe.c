/* SPDX-License-Identifier: Apache-2.0
 * probe.c - finds the targets whose tasks accept no connection, for "swarm route ls".
 *
 * The probes connect from the proxy's namespace, so they take the path of its requests. HAProxy's own
 * health checks are not used: they would keep requests from a task that has only just begun to listen. */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <string.h>

#include "agent/https/proxy/priv.h"
#include "agent/net/netlink/ns.h"
#include "common/base/time.h"
#include "proto/pb.h"

#define ROUND_MS     2000
#define ALL_ROUNDS   30 /* targets that work and have not changed are probed this rarely */
#define CONNECT_NS   (1500 * SW_NS_PER_MS) /* allows for one lost SYN */
#define TASKS        8                     /* of a target, that are tried */
#define AT_ONCE      32                    /* targets */
#define REPORTED_MAX 1024

#define SCRAPE_TICKS 4 /* so that each of the leader's intervals of 10 s has a report */

struct due {
    int error;      /* of the last probe */
    uint64_t round; /* in which it last changed */
    char name[];
};

struct probe {
    struct due *due; /* for the loop only */
    uint16_t port;
    uint32_t addrs[TASKS];
    size_t n_addrs;
    int error; /* result: 0 if a task has accepted the connection, or there is no task */
};

struct job {
    int netns_fd;
    size_t n;
    struct probe probes[];
};

/* ---- on the thread --------------------------------------------------------------------------- */

static void set_result(struct probe *p, int error)
{
    if (p->error != 0)
        p->error = error;
}

/* Return: a socket whose connection is in progress, or -1. */
static int start_connect(struct probe *p, uint32_t addr)
{
    SW_CLEANUP(sw_close_ptr)
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    const struct sockaddr_in to = { .sin_family = AF_INET,
                                    .sin_port = htons(p->port),
                                    .sin_addr.s_addr = htonl(addr) };

    if (fd < 0) /* says nothing about the task */
        set_result(p, 0);
    else if (connect(fd, (const struct sockaddr *)&to, sizeof(to)) == 0 || errno == EINPROGRESS)
        return sw_steal_fd(&fd);
    else
        set_result(p, errno);
    return -1;
}

static void run_probes(struct probe *probes, size_t n)
{
    const int64_t deadline_ns = sw_mono_ns() + CONNECT_NS;
    struct pollfd fds[AT_ONCE * TASKS];
    size_t open = 0;
    int64_t left_ns;

    for (size_t i = 0; i < n * TASKS; i++) {
        struct probe *p = &probes[i / TASKS];
        int fd = i % TASKS < p->n_addrs ? start_connect(p, p->addrs[i % TASKS]) : -1;

        fds[i] = (struct pollfd){ .fd = fd, .events = POLLOUT };
        open += fd >= 0;
    }
    while (open > 0 && (left_ns = deadline_ns - sw_mono_ns()) > 0 &&
           poll(fds, n * TASKS, (int)(left_ns / SW_NS_PER_MS)) > 0) {
        for (size_t i = 0; i < n * TASKS; i++) {
            int error = 0;
            socklen_t len = sizeof(error);

            if (fds[i].revents == 0)
                continue;
            (void)getsockopt(fds[i].fd, SOL_SOCKET, SO_ERROR, &error, &len);
            set_result(&probes[i / TASKS], error);
            sw_close_ptr(&fds[i].fd);
            fds[i].fd = -1;
            open--;
        }
    }
    for (size_t i = 0; i < n * TASKS; i++)
        sw_close_ptr(&fds[i].fd);
}

/* syscalls: setns */
static int job_run(void *data, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int home = ns_open_self(err);
    struct job *j = data;

    if (home < 0 || ns_enter(j->netns_fd, err) < 0)
        return err->code;
    for (size_t i = 0; i < j->n; i += AT_ONCE)
        run_probes(j->probes + i, SW_MIN(j->n - i, (size_t)AT_ONCE));
    ns_leave(home);
    return 0;
}

static void job_free(void *data)
{
    sw_close_ptr(&((struct job *)data)->netns_fd);
    sw_free(data);
}

/* ---- on the loop ----------------------------------------------------------------------------- */

static void job_done(void *arg, void *data, const struct sw_err *err)
{
    const struct job *j = data;
    struct proxy *p = arg;
    bool changed = false;

    p->probes.job = NULL;
    for (size_t i = 0; err == NULL && i < j->n; i++) {
        struct due *d = j->probes[i].due;

        changed = changed || d->error != j->probes[i].error;
        d->error = j->probes[i].error;
        if (d->error == 0 && d->round != p->probes.rounds)
            sw_free(sw_strmap_del(&p->probes.due, d->name));
    }
    if (changed)
        proxy_stream_report(p);
}

static void start_job(struct proxy *p, const struct proxy_instance *from)
{
    struct job *j = sw_calloc(1, sizeof(*j) + p->probes.due.len * sizeof(*j->probes));
    const struct sw_work_ops ops = { .work = job_run,
                                     .done = job_done,
                                     .free = job_free,
                                     .data = j,
                                     .arg = p,
                                     .what = "probe the tasks of routes" };
    struct proxy_target target;
    struct sw_err ignored;
    struct due *d;

    j->netns_fd = openat(from->proc_fd, "ns/net", O_RDONLY | O_CLOEXEC);
    for (size_t it = 0; (d = sw_map_next(&p->probes.due, &it)) != NULL;) {
        struct probe *to = &j->probes[j->n++];

        to->due = d;
        if (proxy_items_get(&p->desired.items, PROXY_BACKEND, d->name) == NULL ||
            !proxy_target_parse(d->name, &target))
            continue;
        to->port = target.port;
        to->n_addrs =
            proxy_servers_addresses(&p->desired.servers, target.service, to->addrs, TASKS);
        to->error = to->n_addrs > 0 ? ETIMEDOUT : 0;
    }
    if (sw_work_start(&p->probes.job, p->o.loop, &ops, &ignored) < 0)
        job_free(j);
}

void proxy_probes_mark(struct proxy *p, const char *server)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_strndup(server, strcspn(server, "/"));
    struct due *d = sw_strmap_get(&p->probes.due, name);

    if (d == NULL) {
        d = sw_calloc(1, sizeof(*d) + strlen(name) + 1);
        memcpy(d->name, name, strlen(name) + 1);
        sw_strmap_set(&p->probes.due, d->name, d);
    }
    d->round = p->probes.rounds;
}

static void on_round(void *arg)
{
    struct proxy *p = arg;
    const struct proxy_instance *from = proxy_serving(p);
    const struct sw_map *targets = &p->desired.items.by_key[PROXY_BACKEND];
    const struct proxy_item *target;

    sw_timer_start(&p->probes.timer, ROUND_MS);
    proxy_problems_check(p);
    if (p->probes.ticks++ % SCRAPE_TICKS == 0)
        proxy_scrape_report(p);
    if (from == NULL || from->stopping || !p->has_routes || p->probes.job != NULL)
        return;
    if (p->probes.rounds % ALL_ROUNDS == 0)
        for (size_t it = 0; (target = sw_map_next(targets, &it)) != NULL;)
            proxy_probes_mark(p, target->key);
    p->probes.rounds++;
    if (p->probes.due.len > 0)
        start_job(p, from);
}

void proxy_probes_describe(const struct proxy *p, Swarm__V1__HttpsReport *report)
{
    struct proxy_target target;
    const struct due *d;

    for (size_t it = 0; (d = sw_map_next(&p->probes.due, &it)) != NULL;) {
        Swarm__V1__HttpsBackendFailure *f;

        if (d->error == 0 || report->n_failures == REPORTED_MAX ||
            !proxy_target_parse(d->name, &target))
            continue;
        f = pb_new(&swarm__v1__https_backend_failure__descriptor);
        f->service = target.service;
        f->port = target.port;
        f->cause = d->error == ECONNREFUSED ? SWARM__V1__HTTPS_BACKEND_FAILURE__CAUSE__REFUSED
                                            : SWARM__V1__HTTPS_BACKEND_FAILURE__CAUSE__TIMEOUT;
        pb_add(&report->n_failures, &report->failures, f);
    }
}

void proxy_probes_start(struct proxy *p)
{
    sw_timer_init(&p->probes.timer, p->o.loop, on_round, p);
    sw_timer_start(&p->probes.timer, ROUND_MS);
}

void proxy_probes_stop(struct proxy *p)
{
    struct due *d;

    sw_timer_fini(&p->probes.timer);
    sw_work_abandon(p->probes.job);
    for (size_t it = 0; (d = sw_map_next(&p->probes.due, &it)) != NULL;)
        sw_free(d);
    sw_map_fini(&p->probes.due);
    p->probes = (struct proxy_probes){ 0 };
    proxy_stream_report(p);
}
