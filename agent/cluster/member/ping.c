/* SPDX-License-Identifier: Apache-2.0
 * ping.c - serves METHOD_PING_PEERS: has swarm-netd probe its peers, waits, and returns its report. */

#include "agent/cluster/member/member_priv.h"
#include "agent/net/net_paths.h"
#include "common/base/alloc.h"
#include "proto/pb.h"

struct ping {
    struct member *m;
    struct sw_rpc_stream *stream; /* NULL: the caller has gone while the report was awaited */
    Swarm__V1__PathsRequest *request;
    struct sw_timer wait;
    bool asking; /* on_report() will be called */
};

static void ping_free(struct ping *p)
{
    sw_timer_fini(&p->wait);
    pb_free(p->request);
    sw_free(p);
}

static void on_report(void *arg, const Swarm__V1__PathsReport *report, const struct sw_err *err)
{
    struct ping *p = arg;

    if (p->stream != NULL && report == NULL) {
        sw_rpc_stream_fail(p->stream, err);
    } else if (p->stream != NULL) {
        sw_rpc_stream_set_cb(p->stream, NULL, NULL);
        sw_rpc_reply_msg(p->stream, &report->base);
    }
    ping_free(p);
}

static void on_waited(void *arg)
{
    struct ping *p = arg;
    struct sw_err err;

    p->asking = true;
    if (net_get_paths(p->m->with.net, p->request, on_report, p, &err) < 0)
        on_report(p, NULL, &err);
}

static void on_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    struct ping *p = arg;

    (void)s;
    (void)err;
    p->stream = NULL;
    if (!p->asking)
        ping_free(p);
}

void ping_on_call(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    static const struct sw_rpc_stream_cb cb = { .on_close = on_close };
    struct ping *p = sw_calloc(1, sizeof(*p));
    struct member *m = arg;
    struct sw_err err;

    p->m = m;
    p->stream = s;
    sw_timer_init(&p->wait, m->o.loop, on_waited, p);
    if (pb_unpack(&swarm__v1__paths_request__descriptor, bytes, len, &p->request, &err) < 0 ||
        net_start_ping(m->with.net, p->request, &err) < 0) {
        on_report(p, NULL, &err);
        return;
    }
    sw_rpc_stream_set_cb(s, &cb, p);
    sw_timer_start(&p->wait, p->request->wait_ms != 0
                                 ? SW_MIN(p->request->wait_ms, (uint32_t)NET_PING_MS)
                                 : NET_PING_MS);
}
