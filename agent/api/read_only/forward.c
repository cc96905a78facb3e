/* SPDX-License-Identifier: Apache-2.0
 * forward.c - passes a read-only request to the leader, again if it failed before the response. */
#include "agent/api/read_only/read_only.h"
#include "agent/cluster/member/member.h"
#include "agent/cluster/session/session.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/timer.h"
#include "common/tunnel/tunnel.h"

#define ACCEPT_MS    10000
#define RETRY_MS     200
#define RETRY_FOR_NS (5 * SW_NS_PER_S) /* as long as a manager waits for a leader */

struct retry {
    struct http_request *req;
    struct sw_timer timer;
};

static struct http_request *retry_free(struct retry *r)
{
    struct http_request *req = r->req;

    http_on_close(req, NULL, NULL);
    sw_timer_fini(&r->timer);
    sw_free(r);
    return req;
}

static void on_retry(void *arg)
{
    http_again(retry_free(arg));
}

static void on_client_gone(struct http_request *req, void *arg)
{
    (void)req;
    http_abort(retry_free(arg));
}

static void retry_or_fail(const struct agent_api *a, struct http_request *req, const char *why)
{
    const bool in_time = sw_mono_ns() - http_begun_ns(req) < RETRY_FOR_NS;
    struct retry *r = in_time ? sw_calloc(1, sizeof(*r)) : NULL;

    if (r == NULL) {
        http_reply_error(req, 503, "cannot reach the leader: %s", why);
        return;
    }
    sw_timer_init(&r->timer, a->loop, on_retry, r);
    r->req = req;
    sw_timer_start(&r->timer, RETRY_MS);
    http_on_close(req, on_client_gone, r);
}

static void on_failed(void *arg, struct http_request *req, enum tunnel_progress progress,
                      const struct sw_err *err)
{
    if (progress == TUNNEL_RESPONDING)
        http_abort(req);
    else
        retry_or_fail(arg, req, err->msg);
}

void read_only_forward(struct http_request *req, void *arg)
{
    static const char *const no_headers[] = { NULL };
    const struct agent_api *a = arg;
    const struct session *session = member_session(a->member);
    const struct tunnel_options o = { .loop = a->loop,
                                      .conn = session != NULL ? session_conn(session) : NULL,
                                      .method = SWARM__V1__METHOD__METHOD_READ_ONLY_API,
                                      .headers = no_headers,
                                      .accept_ms = ACCEPT_MS,
                                      .failed = on_failed,
                                      .arg = arg };
    struct member_facts f;

    member_facts(a->member, &f);
    if (!f.belongs) {
        http_reply_error(req, 503, "%s", AGENT_API_NO_SWARM);
    } else if (o.conn == NULL) {
        retry_or_fail(a, req, "this node has no session with a manager");
    } else {
        http_set_stall_timeout(req, HTTP_STALL_S);
        tunnel_request(req, &o);
    }
}
