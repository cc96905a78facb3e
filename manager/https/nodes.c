/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/nodes.h"

#include <assert.h>

#include "common/base/time.h"
#include "common/log/log.h"
#include "manager/https/policy/proxy_service.h"
#include "manager/view/https/settings.h"
#include "proto/pb.h"

#define PIECE_BYTES      ((size_t)64 * 1024)
#define REPORT_MAX_BYTES ((size_t)64 * 1024)
#define REOPEN_NS        SW_NS_PER_S
#define WIPE_DEADLINE_MS 10000

struct node {
    struct https_nodes *all;
    uint64_t key;
    struct sw_rpc_stream *stream; /* or NULL */
    struct proxy_reader reader;
    Swarm__V1__HttpsReport *report; /* the last one on @stream */
    bool full;                      /* @stream has no credit */
    int64_t reopen_ns;              /* monotonic */
};

/* @report is owned. */
static void set_report(struct node *n, Swarm__V1__HttpsReport *report)
{
    backend_failures_replace(n->all->failures, n->report, report, sw_mono_ns() / SW_NS_PER_MS);
    pb_free(n->report);
    n->report = report;
}

static void close_stream(struct node *n)
{
    if (n->stream != NULL)
        sw_rpc_stream_cancel(sw_steal(n->stream));
    proxy_reader_close(&n->reader);
    set_report(n, NULL);
    n->full = false;
}

static void fail(struct node *n, const char *why)
{
    log_debug("https stream ended node=%llu: %s", (unsigned long long)n->key, why);
    close_stream(n);
    n->reopen_ns = sw_mono_ns() + REOPEN_NS;
    n->all->wake(n->all->arg);
}

static void on_message(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__HttpsReport *report = NULL;
    struct node *n = arg;
    struct sw_err err;

    (void)s;
    if (len > REPORT_MAX_BYTES ||
        pb_unpack(&swarm__v1__https_report__descriptor, bytes, len, &report, &err) < 0 ||
        report->n_failures > BACKEND_FAILURES_MAX) {
        fail(n, "invalid report");
        return;
    }
    if (report->n_failures > 0)
        n->all->wake(n->all->arg);
    route_outcomes_add(n->all->outcomes, report);
    set_report(n, sw_steal(report));
}

static void on_writable(struct sw_rpc_stream *s, void *arg)
{
    struct node *n = arg;

    (void)s;
    n->full = false;
    n->all->wake(n->all->arg);
}

static void on_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    struct node *n = arg;

    (void)s;
    n->stream = NULL;
    fail(n, err != NULL ? err->msg : "closed by the node");
}

static int open_stream(struct node *n, struct sw_rpc_conn *conn, uint64_t deadline_ms,
                       struct sw_err *err)
{
    static const struct sw_rpc_stream_cb cb = { .on_message = on_message,
                                                .on_writable = on_writable,
                                                .on_close = on_close };
    const struct sw_rpc_open open = { .method = SWARM__V1__HTTPS_METHOD__METHOD_HTTPS,
                                      .deadline_ms = deadline_ms,
                                      .cb = &cb,
                                      .arg = n };

    return sw_rpc_stream_open(&n->stream, conn, &open, err);
}

/* Rules 1, 2 and 6. */
static void assert_node_may_get(const struct node *n, const Swarm__V1__HttpsUpdate *u)
{
    const struct view_node *node = view_node(n->all->o->view, n->key);

    assert(node != NULL && https_node_qualifies(node->n));
    assert(u->complete == (u->sequence == 1));
}

static int send_updates(struct node *n, struct sw_rpc_conn *conn, struct sw_err *err)
{
    if (n->stream == NULL) {
        if (open_stream(n, conn, 0, err) < 0)
            return err->code;
        proxy_reader_open(&n->reader, n->all->state);
    }
    while (!n->full) {
        SW_CLEANUP(pb_free_ptr)
        Swarm__V1__HttpsUpdate *u = proxy_reader_next(&n->reader, PIECE_BYTES);
        int r;

        if (u == NULL)
            break;
        assert_node_may_get(n, u);
        r = sw_rpc_stream_send_msg(n->stream, &u->base, err);
        if (r < 0)
            return r;
        n->full = r == SW_RPC_FULL;
    }
    return 0;
}

/* It needs no acknowledgement: if the connection fails, the node's next session repeats it. */
static void send_wipe(struct node *n, struct sw_rpc_conn *conn)
{
    Swarm__V1__HttpsUpdate u = SWARM__V1__HTTPS_UPDATE__INIT;
    struct sw_err ignored;

    u.sequence = 1;
    u.complete = true;
    close_stream(n);
    if (open_stream(n, conn, WIPE_DEADLINE_MS, &ignored) < 0 ||
        sw_rpc_stream_send_msg(n->stream, &u.base, &ignored) < 0)
        return;
    sw_rpc_stream_set_cb(n->stream, NULL, NULL);
    sw_rpc_stream_end(sw_steal(n->stream));
}

static void remove_node(struct node *n)
{
    close_stream(n);
    sw_free(sw_map_del(&n->all->by_key, n->key));
}

/* May free @n. Return: true if it must be looked at again. */
static bool run_node(struct node *n)
{
    const struct https_options *o = n->all->o;
    const struct view_node *vn = view_node(o->view, n->key);
    struct sw_rpc_conn *conn = node_conn(o->conns, n->key);
    struct sw_err err;

    if (vn == NULL || conn == NULL) {
        remove_node(n);
        return false;
    }
    if (https_settings(o->view) != NULL && https_node_qualifies(vn->n)) {
        if (sw_mono_ns() >= n->reopen_ns && send_updates(n, conn, &err) < 0)
            fail(n, err.msg);
        return n->stream == NULL;
    }
    /* Its proxy still gets connections until the task has been drained. */
    if (proxy_service_condition(o->view, n->key).live > 0) {
        close_stream(n);
        return true;
    }
    send_wipe(n, conn);
    remove_node(n);
    return false;
}

bool https_nodes_run(struct https_nodes *all)
{
    bool again = false;
    struct node *n;

    for (size_t it = 0; (n = sw_map_next(&all->by_key, &it)) != NULL;)
        again |= run_node(n);
    return again;
}

void https_nodes_add(struct https_nodes *all, uint64_t node)
{
    struct node *n = sw_map_get(&all->by_key, node);

    if (n == NULL) {
        n = sw_malloc(sizeof(*n));
        *n = (struct node){ .all = all, .key = node };
        sw_map_set(&all->by_key, node, n);
    }
    /* After a reboot of the node, its old connection may not have timed out yet. */
    if (n->stream != NULL && sw_rpc_stream_conn(n->stream) != node_conn(all->o->conns, node))
        close_stream(n);
    n->reopen_ns = 0;
    all->wake(all->arg);
}

bool https_nodes_is_current(const struct https_nodes *all, uint64_t node)
{
    const struct node *n = sw_map_get(&all->by_key, node);

    return n != NULL && n->report != NULL && n->report->applied == n->reader.sequence;
}

void https_nodes_fini(struct https_nodes *all)
{
    struct node *n;

    for (size_t it = 0; (n = sw_map_next(&all->by_key, &it)) != NULL;)
        remove_node(n);
    sw_map_fini(&all->by_key);
}
