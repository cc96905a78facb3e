/* SPDX-License-Identifier: Apache-2.0
 * client.c - Engine API requests to a manager. They enter at its HTTP router, so they pass through
 * the real handlers, the forwarding to the leader and the read barrier. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/http/exchange.h"
#include "tests/sim/system/cluster.h"

#define POLL_NS SIM_MS(250) /* how soon a client notices that the manager has ended */

/* Never freed, because the manager may answer after the client has given up. */
struct call {
    struct node *node;
    struct process *process;
    const char *method;
    char target[160];
    char *request;
    int64_t deadline_ns;
    bool slow; /* the client reads a streamed response slowly */
    client_done *done;
    void *arg;
    struct sim_event *poll;
    bool finished;
    struct http_request *exchange; /* NULL unless the manager is working on it */
    bool ended;
    int status;
    struct sw_buf response;
};

static struct call *last_call;

static void finish(struct call *c, int status)
{
    json_t *body;

    if (c->finished)
        return;
    c->finished = true;
    sim_cancel(&c->poll);
    sim_note("%s %s at %s: %d %.120s", c->method, c->target, c->node->host.name, status,
             status >= 400 ? strtok((char *)c->response.data, "\n") : "");
    body = status != 0 ? json_loads(sw_buf_str(&c->response), 0, NULL) : NULL;
    if (status != 0 && c->response.len > 0 && body == NULL)
        sim_fail("the response to %s %s is not JSON", c->method, c->target);
    sw_buf_fini(&c->response);
    if (c->done != NULL)
        c->done(c->arg, status, body);
    json_decref(body);
}

static void on_response(void *arg)
{
    struct call *c = arg;

    finish(c, c->status);
}

static void on_start(void *arg, const struct http_answer_head *head)
{
    struct call *c = arg;

    c->status = head->status;
    if (head->body != NULL)
        sw_buf_add(&c->response, head->body, head->len);
    sw_free(head->body);
}

static void on_drained(void *arg)
{
    const struct call *c = arg;

    if (c->exchange != NULL && !c->finished)
        http_exchange_drained(c->exchange);
}

static size_t on_write(void *arg, const void *data, size_t len)
{
    struct call *c = arg;

    sw_buf_add(&c->response, data, len);
    (void)sim_post(c->process, c->slow ? sim_spread(SIM_MS(1), SIM_MS(200)) : SIM_US(20),
                   on_drained, c);
    return c->slow ? HTTP_STREAM_HIGH + 1 : len;
}

static void on_read(void *arg, bool on)
{
    (void)arg;
    (void)on;
}

static void on_end(void *arg, enum http_end how)
{
    struct call *c = arg;

    c->exchange = NULL;
    c->ended = true;
    if (how != HTTP_END_OK)
        c->status = 0;
    (void)sim_post(NULL, sim_spread(SIM_US(20), SIM_MS(1)), on_response, c);
}

static void on_request(void *arg)
{
    static const struct http_exchange_ops ops = { on_start, on_write, on_read, on_end };
    struct call *c = arg;
    struct http_router *router = manager_router(c->node);
    size_t len = c->request != NULL ? strlen(c->request) : 0;
    const struct http_exchange_head head = { .method = c->method,
                                             .target = c->target,
                                             .body_len = (int64_t)len };
    struct sw_err err;

    if (router == NULL)
        on_end(c, HTTP_END_ABORT);
    else if (http_exchange_new(&c->exchange, router, &head, &ops, c, &err) < 0)
        sim_fail("%s %s: %s", c->method, c->target, err.msg);
    if (!c->ended && len > 0)
        http_exchange_body(c->exchange, c->request, len);
    if (!c->ended)
        http_exchange_body_end(c->exchange);
    free(c->request);
}

static void on_disconnect(void *arg)
{
    const struct call *c = arg;

    if (c->exchange != NULL)
        http_exchange_gone(c->exchange);
}

static void on_poll(void *arg)
{
    struct call *c = arg;
    bool alive = c->process != NULL && !c->process->dead;

    c->poll = NULL;
    if (alive && sim.now_ns < c->deadline_ns) {
        c->poll = sim_post(NULL, POLL_NS, on_poll, c);
        return;
    }
    if (alive)
        (void)sim_post(c->process, 0, on_disconnect, c);
    finish(c, 0);
}

void client_call(struct node *n, json_t *body, client_done *done, void *arg, const char *method,
                 const char *target_format, ...)
{
    struct call *c = sim_alloc(sizeof(*c));
    va_list ap;

    va_start(ap, target_format);
    (void)vsnprintf(c->target, sizeof(c->target), target_format, ap);
    va_end(ap);
    last_call = c;
    c->node = n;
    c->process = n->manager_process;
    c->method = method;
    c->request = body != NULL ? json_dumps(body, JSON_COMPACT) : NULL;
    json_decref(body);
    c->deadline_ns = sim.now_ns + sim_spread(SIM_S(1), SIM_S(16));
    c->slow = sim_chance(20);
    c->done = done;
    c->arg = arg;
    c->poll = sim_post(NULL, POLL_NS, on_poll, c);
    if (c->process != NULL)
        (void)sim_post(c->process, sim_spread(SIM_US(20), SIM_MS(1)), on_request, c);
}

void client_cut_last_call(void)
{
    if (last_call->process != NULL && !last_call->process->dead)
        (void)sim_post(last_call->process, 0, on_disconnect, last_call);
    finish(last_call, 0);
}

struct node *client_any_manager(void)
{
    unsigned at = (unsigned)sim_below(cluster.n_managers);

    for (unsigned i = 0; i < cluster.n_managers && !cluster.managers[at]->is_manager; i++)
        at = (at + 1) % cluster.n_managers;
    return cluster.managers[at];
}
