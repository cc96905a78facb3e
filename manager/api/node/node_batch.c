/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/node/node_batch.h"

#include "common/base/alloc.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "manager/api/api_priv.h"

struct node_call {
    struct batch *batch;
    struct node_request request;
    json_t *result; /* borrowed from batch.results */
    int64_t sent_ns;
};

struct batch {
    struct api *a;
    const struct node_batch_kind *kind;
    struct http_request *req;
    json_t *results;
    size_t pending;
    struct node_call calls[NODE_BATCH_MAX];
};

json_t *node_batch_text(const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_strdup(text);

    sw_text_repair(copy);
    return json_string(copy);
}

const struct view_node *node_batch_find(const struct view *v, const json_t *id)
{
    return json_is_string(id) ? view_as_node(view_by_id(v, VIEW_NODE, json_string_value(id)))
                              : NULL;
}

static void set_error(json_t *result, const char *reason, const char *message)
{
    (void)json_object_set_new(result, "Reason", json_string(reason));
    (void)json_object_set_new(result, "Error", node_batch_text(message));
}

static void reply_if_complete(struct batch *b)
{
    if (b->pending > 0)
        return;
    http_reply_json(b->req, 200, json_pack("{s:o}", "Nodes", b->results));
    sw_free(b);
}

static void on_reply(void *arg, const void *reply, const struct sw_err *failed)
{
    struct node_call *c = arg;
    const struct node_answer answer = { c->batch->a->view, reply, c->sent_ns, c->result };
    struct sw_err err;

    if (c->request.unreachable)
        set_error(c->result, "disconnected", failed->msg);
    else if (failed != NULL)
        set_error(c->result, "failed", failed->msg);
    else if (c->batch->kind->decode(&answer, &err) < 0)
        set_error(c->result, "failed", err.msg);
    c->batch->pending--;
    reply_if_complete(c->batch);
}

static void on_client_gone(struct http_request *req, void *arg)
{
    struct batch *b = arg;

    for (size_t i = 0; i < NODE_BATCH_MAX; i++)
        node_request_cancel(&b->calls[i].request);
    http_abort(req);
    json_decref(b->results);
    sw_free(b);
}

static void ask(struct batch *b, struct node_call *c, const json_t *body, const json_t *entry)
{
    const struct view_node *n = node_batch_find(b->a->view, json_object_get(entry, "ID"));
    const struct node_question question = { b->a->view, n, body, entry };
    SW_CLEANUP(sw_buf_fini) struct sw_buf message = SW_BUF_INIT;
    struct node_request_options o = { .conns = b->a->o.conns,
                                      .method = b->kind->method,
                                      .deadline_ms = b->kind->deadline_ms,
                                      .reply_type = b->kind->reply,
                                      .reply_max_bytes = b->kind->reply_max_bytes,
                                      .done = on_reply,
                                      .arg = c };

    if (n == NULL) {
        set_error(c->result, "failed", "there is no such node");
        return;
    }
    if (b->kind->encode != NULL && b->kind->encode(&question, &message) < 0) {
        set_error(c->result, "failed", "out of memory");
        return;
    }
    o.node = n->o->key;
    o.bytes = (struct node_bytes){ (const uint8_t *)sw_buf_str(&message), message.len };
    c->batch = b;
    c->sent_ns = sw_now_ns();
    b->pending++;
    node_request_start(&c->request, &o);
}

static int check_nodes(const json_t *nodes, struct sw_err *err)
{
    if (!json_is_array(nodes) || json_array_size(nodes) > NODE_BATCH_MAX)
        return sw_err_set(err, SW_E_INVALID, "Nodes must be a list of at most %u nodes",
                          NODE_BATCH_MAX);
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (!json_is_string(json_object_get(json_array_get(nodes, i), "ID")))
            return sw_err_set(err, SW_E_INVALID, "Nodes[%zu].ID must be a string", i);
    return 0;
}

static int start(struct api *a, struct http_request *req, const struct node_batch_kind *kind,
                 struct sw_err *err)
{
    json_auto_t *body = NULL;
    const json_t *nodes;
    struct batch *b;

    if (http_body_json(req, false, &body, err) < 0)
        return err->code;
    nodes = json_object_get(body, "Nodes");
    if (check_nodes(nodes, err) < 0 || (kind->check != NULL && kind->check(body, err) < 0))
        return err->code;
    b = sw_calloc(1, sizeof(*b));
    b->a = a;
    b->kind = kind;
    b->req = req;
    b->results = json_array();
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *entry = json_array_get(nodes, i);
        struct node_call *c = &b->calls[i];

        c->result = json_pack("{s:O}", "ID", json_object_get(entry, "ID"));
        (void)json_array_append_new(b->results, c->result);
        ask(b, c, body, entry);
    }
    http_on_close(req, on_client_gone, b);
    reply_if_complete(b);
    return 0;
}

void node_batch_serve(struct api *a, struct http_request *req, const struct node_batch_kind *kind)
{
    struct sw_err err;

    if (api_enter(a, req) && start(a, req, kind, &err) < 0)
        http_reply_err(req, &err);
}
