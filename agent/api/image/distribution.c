/* SPDX-License-Identifier: Apache-2.0
 * distribution.c - GET /distribution: which digest does a name stand for?
 *
 * How it works: a registry knows best what its tag means today, and is asked when the name has one in
 * it, or when the image here came from one. Whoever has only names of his own, loaded or imported,
 * waits for no registry; for a bare name that this node lacks, other nodes are asked before
 * docker.io. What this node or another has is found out at the same time: a registry that fails, or
 * is silent for PATIENCE_MS, leaves it to that, and the answer says so. On a manager
 * the image here counts only if the name was not given to another one elsewhere since. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/image/peer/locate.h"
#include "agent/image/peer/peer.h"
#include "agent/registry/registry.h"
#include "common/base/alloc.h"
#include "common/io/timer.h"
#include "common/log/log.h"

#define HUB         "docker.io/"
#define PATIENCE_MS 2000

struct asking {
    const struct agent_api *a;
    struct http_request *req; /* NULL: answered */
    struct image_ref ref;
    char name[IMAGE_REF_MAX + 32];   /* as it was asked for */
    char why[SW_ERR_MSG_MAX];        /* the first that did not know */
    struct registry_query *registry; /* under way */
    bool registry_asked;
    bool nodes_asked;
    bool nodes_answered;
    json_t *known; /* what a node has: the answer, if the registry gives none */
    struct sw_timer patience;
};

/* Other nodes' answer can't be called off. */
static void free_if_over(struct asking *q)
{
    if (q->req != NULL || (q->nodes_asked && !q->nodes_answered))
        return;
    sw_timer_fini(&q->patience);
    json_decref(q->known);
    sw_free(q);
}

static void reply(struct asking *q, json_t *answer)
{
    http_reply_json(q->req, 200, answer);
    q->req = NULL;
    if (q->registry != NULL)
        registry_ask_cancel(q->registry);
    q->registry = NULL;
    sw_timer_stop(&q->patience);
}

static void note(struct asking *q, const char *why)
{
    if (q->why[0] == '\0')
        (void)snprintf(q->why, sizeof(q->why), "%s", why);
}

static json_t *describe(const char *digest, const char *media_type, uint64_t size, const char *os,
                        const char *architecture)
{
    return json_pack("{s:{s:s, s:s, s:I}, s:[{s:s, s:s}]}", "Descriptor", "mediaType", media_type,
                     "digest", digest, "size", (json_int_t)size, "Platforms", "architecture",
                     architecture, "os", os);
}

static void reply_known(struct asking *q)
{
    const char *why = q->why[0] != '\0' ? q->why : "its registry does not answer";
    SW_CLEANUP(sw_free_ptr)
    char *text = sw_asprintf("%s is taken as %s node has it: %s", q->name,
                             q->nodes_asked ? "another" : "this", why);

    if (q->registry_asked && text != NULL) {
        log_warn("%s", text);
        (void)json_object_set_new(q->known, "Warnings", json_pack("[s]", text));
    }
    reply(q, json_incref(q->known));
}

static void go_on(struct asking *q);

static void on_described(void *arg, const json_t *answer, const struct sw_err *err)
{
    struct asking *q = arg;

    q->registry = NULL;
    if (answer != NULL)
        reply(q, json_deep_copy(answer));
    else
        note(q, err->msg);
    go_on(q);
}

static void ask_registry(struct asking *q)
{
    struct sw_err err;

    q->registry_asked = true;
    if (registry_describe(&q->registry, q->a->registry, q->a->loop, &q->ref,
                          http_header(q->req, "X-Registry-Auth"), on_described, q, &err) == 0)
        return;
    q->registry = NULL;
    note(q, err.msg);
}

static void on_facts(void *arg, const struct image_facts *f, const char *why)
{
    struct asking *q = arg;

    q->nodes_answered = true;
    if (f != NULL)
        q->known =
            describe(f->manifest, f->manifest_type, f->manifest_size, f->os, f->architecture);
    else if (!q->registry_asked)
        note(q, why);
    go_on(q);
}

static void ask_nodes(struct asking *q)
{
    struct sw_err err = { .code = SW_E_NOT_FOUND };

    q->nodes_asked = true;
    if (image_locate(q->a->swarm, q->name, on_facts, q, &err) == 0)
        return;
    q->nodes_answered = true;
    if (!q->registry_asked)
        note(q, err.code == SW_E_NOT_FOUND ? "this node has no such image" : err.msg);
}

/* After anything that happened. */
static void go_on(struct asking *q)
{
    if (q->req != NULL && q->registry != NULL) {
        if (q->known != NULL && !sw_timer_is_running(&q->patience))
            sw_timer_start(&q->patience, PATIENCE_MS);
        return;
    }
    if (q->req != NULL && q->known != NULL) {
        reply_known(q);
    } else if (q->req != NULL && q->nodes_answered && !q->registry_asked &&
               q->a->registry != NULL) {
        ask_registry(q);
        go_on(q);
        return;
    } else if (q->req != NULL && q->nodes_answered) {
        http_reply_error(q->req, 404, "manifest unknown: %s: %s", q->name, q->why);
        q->req = NULL;
    }
    free_if_over(q);
}

static void on_impatient(void *arg)
{
    struct asking *q = arg;

    reply_known(q);
    free_if_over(q);
}

/* @digest: what the name means in the swarm; NULL: what it does here. */
static void begin(void *arg, const char *digest)
{
    struct asking *q = arg;
    bool hub = strncmp(q->ref.name, HUB, strlen(HUB)) == 0;
    const struct image *here = NULL;
    struct sw_err ignored;

    if (http_is_gone(q->req)) { /* swarmd may be stopping, and the store closed */
        http_abort(sw_steal(q->req));
        free_if_over(q);
        return;
    }
    if (image_find(q->a->images, q->name, &here, &ignored) < 0 ||
        (digest != NULL && strcmp(digest, here->manifest) != 0))
        here = NULL;
    if (q->a->registry != NULL && (!hub || (here != NULL && here->pulled)))
        ask_registry(q);
    if (here != NULL)
        q->known = describe(here->manifest, here->manifest_type, here->manifest_size, here->os,
                            here->architecture);
    else
        ask_nodes(q);
    go_on(q);
}

static bool may_be_outdated(const struct asking *q)
{
    const struct image *here;
    struct sw_err ignored;

    return q->ref.digest[0] == '\0' && api_has_manager(q->a) &&
           image_find(q->a->images, q->name, &here, &ignored) == 0;
}

static void on_digest(void *arg, const struct image_facts *facts, const char *why)
{
    (void)why;
    begin(arg, facts != NULL ? facts->manifest : NULL);
}

static void on_distribution(struct http_request *req, void *arg)
{
    struct asking *q = sw_calloc(1, sizeof(*q));
    struct sw_err err = { 0 };
    int r = q == NULL ? sw_err_set(&err, -ENOMEM, "out of memory")
                      : image_ref_parse(&q->ref, http_arg(req, "name"), &err);

    if (r == 0) {
        q->a = arg;
        r = sw_timer_init(&q->patience, q->a->loop, on_impatient, q, &err);
    }
    if (r < 0) {
        sw_free(q);
        http_reply_err(req, &err);
        return;
    }
    q->req = req;
    (void)snprintf(q->name, sizeof(q->name), "%s", http_arg(req, "name"));
    if (!may_be_outdated(q) || image_locate_digest(q->a->swarm, q->name, on_digest, q, &err) < 0)
        begin(q, NULL);
}

static const struct http_route routes[] = {
    { "GET", "/distribution/{name:.*}/json", on_distribution, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_distribution = { routes, SW_ARRAY_LEN(routes) };
