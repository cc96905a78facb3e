/* SPDX-License-Identifier: Apache-2.0
 * one_off.c - the two requests with which a client runs the container of a one-off task.
 *
 *   POST run          The task runs only while this is open. Its response ends with the result.
 *   POST run-attach   The standard streams. The process starts once they are attached.
 *
 * One connection would not do. After the end of its input, nothing shows that its client is gone, and its end does not
 * show whether all output has arrived. The result therefore has the number of bytes, for the client to compare. */
#include <string.h>

#include "agent/api/container/attach.h"
#include "agent/cluster/worker/worker.h"
#include "common/base/alloc.h"
#include "common/io/timer.h"
#include "common/rules/task_status.h"

/* A client whose network is gone closes nothing. Only a write makes TCP notice that, after some minutes. */
#define KEEPALIVE_MS      30000
#define EXIT_NOT_RUNNABLE 127 /* as a shell */
#define EXIT_ERROR        125 /* as "docker run" */

struct run {
    struct worker_client client;
    struct sw_map *all; /* agent_api.one_offs */
    char id[CONTAINER_ID_CHARS + 1];
    struct http_request *req; /* NULL once the client has left */
    struct attach *attach;    /* NULL before and after */
    struct sw_timer keepalive;
    uint64_t n_bytes;
    json_t *result; /* NULL until the task has ended */
};

/* The process may end long before a slow client has taken its output. */
static void finish_if_done(struct run *r)
{
    if (r->attach != NULL || r->client.unit != NULL)
        return;
    if (r->req != NULL) {
        (void)json_object_set_new(r->result, "OutputBytes", json_integer((json_int_t)r->n_bytes));
        (void)http_stream_json(r->req, sw_steal(r->result));
        http_stream_end(r->req);
    }
    sw_timer_fini(&r->keepalive);
    json_decref(r->result);
    sw_free(r);
}

static void on_keepalive(void *arg)
{
    struct run *r = arg;

    if (r->req == NULL)
        return;
    (void)http_stream_write(r->req, "\n", 1);
    sw_timer_start(&r->keepalive, KEEPALIVE_MS);
}

/* Attaching is over, so no request needs to find @r any more. */
static void unlist(struct run *r)
{
    if (r->all != NULL)
        (void)sw_strmap_del(sw_steal(r->all), r->id);
}

static void on_detached(struct run *r)
{
    unlist(r);
    if (r->attach != NULL)
        attach_cancel(r->attach);
    else
        finish_if_done(r);
}

static json_t *failure(int status, const char *message)
{
    return json_pack("{s:i,s:{s:s*}}", "StatusCode", status, "Error", "Message", message);
}

static json_t *result_of(const Swarm__V1__TaskStatus *s)
{
    if (s == NULL)
        return failure(EXIT_ERROR,
                       "the command is stopped, because swarmd on its node is stopping");
    if (s->state == SWARM__V1__TASK_STATE__TASK_SHUTDOWN)
        return failure(
            EXIT_ERROR,
            "the command was stopped, because its service was removed, or its node has lost "
            "a volume or its lease");
    if (s->state == SWARM__V1__TASK_STATE__TASK_COMPLETE || s->exit_code != 0)
        return json_pack("{s:i}", "StatusCode", s->exit_code);
    return failure(s->reason == SW_REASON_NOT_RUNNABLE ? EXIT_NOT_RUNNABLE : EXIT_ERROR, s->err);
}

static void on_ended(struct worker_client *c, const Swarm__V1__TaskStatus *status)
{
    struct run *r = sw_container_of(c, struct run, client);

    r->result = result_of(status);
    on_detached(r);
}

static void on_client_gone(struct http_request *req, void *arg)
{
    struct run *r = arg;

    http_abort(req);
    r->req = NULL;
    worker_client_leave(&r->client);
    on_detached(r);
}

static void on_run(struct http_request *req, void *arg)
{
    struct agent_api *a = arg;
    struct run *r = sw_calloc(1, sizeof(*r));
    struct container_ref c;
    struct sw_err err;

    *r = (struct run){ .client.ended = on_ended, .all = &a->one_offs, .req = req };
    if (api_container_find(a, http_arg(req, "id"), &c, &err) < 0 ||
        worker_client_join(a->worker, c.id, &r->client, &err) < 0) {
        sw_free(r);
        http_reply_err(req, &err);
        return;
    }
    memcpy(r->id, c.id, sizeof(r->id));
    sw_strmap_set(r->all, r->id, r);
    sw_timer_init(&r->keepalive, a->loop, on_keepalive, r);
    sw_timer_start(&r->keepalive, KEEPALIVE_MS);
    http_stream_start(req, 200, "application/json");
    http_on_close(req, on_client_gone, r);
}

static void on_output_ended(void *arg, uint64_t n_bytes, bool has_left)
{
    struct run *r = arg;

    if (has_left) {
        worker_client_leave(&r->client);
        json_decref(r->result);
        r->result =
            failure(EXIT_ERROR, "lost the streams of the command, so its output is incomplete");
    }
    r->attach = NULL;
    r->n_bytes = n_bytes;
    finish_if_done(r);
}

static void on_run_attach(struct http_request *req, void *arg)
{
    struct agent_api *a = arg;
    struct container_ref c;
    struct sw_err err;
    struct run *r = api_container_find(a, http_arg(req, "id"), &c, &err) == 0
                        ? sw_strmap_get(&a->one_offs, c.id)
                        : NULL;

    if (r == NULL) {
        http_reply_error(req, 409, "container %s does not wait for its streams",
                         http_arg(req, "id"));
        return;
    }
    r->attach = attach_observed(req, a, &(struct attach_observer){ on_output_ended, r });
    if (r->attach == NULL)
        return;
    unlist(r);
    worker_client_start(&r->client);
}

static const struct http_route routes[] = {
    { "POST", "/containers/{id:.*}/run", on_run, HTTP_BODY_WHOLE, 0 },
    { "POST", "/containers/{id:.*}/run-attach", on_run_attach, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_one_off = { routes, SW_ARRAY_LEN(routes) };
