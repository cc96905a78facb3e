/* SPDX-License-Identifier: Apache-2.0
 * distribution.c - GET /distribution/{name}/json: resolves an image name to a digest.
 *
 * How it works: the registry is authoritative for its tags. It is queried if the name includes a
 * registry host or the local image was pulled. Images that were only loaded or imported never wait
 * for a registry. For a bare name that this node lacks, the other nodes are queried before
 * docker.io.
 *
 * The image on this or another node is looked up in parallel. It is used, with a warning, if the
 * registry does not have the tag or accepts no connection within CONNECT_WAIT_MS. A registry that
 * is reachable is waited for. If it then refuses or fails, so does the request, because Docker's
 * client shows no warning from this route and would pin an outdated image unnoticed; only an image
 * that never came from a registry is still used. On a manager, the local image is used only if the
 * name has not since been assigned to a different image elsewhere.
 *
 * With "registry=0", only the nodes are asked. The reply then has "OnlyInCluster" unless the image was
 * pulled from the repository of the name, or pushed to it.
 *
 * Clients resolve an image before they deploy it, and no node has pulled it then. So the VOLUMEs that the registry
 * reports are kept in memory by digest, and services.c sends them to the leader's check of data. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/image/peer/locate.h"
#include "agent/image/peer/peer.h"
#include "agent/image/registry/registry.h"
#include "common/base/alloc.h"
#include "common/io/timer.h"
#include "common/log/log.h"

#define HUB             "docker.io/"
#define CONNECT_WAIT_MS 4000 /* allows for two lost SYN packets */

static constexpr size_t REMEMBERED_IMAGES_MAX = 1024;

struct lookup {
    const struct agent_api *a;
    struct http_request *req; /* NULL after the reply */
    struct image_ref ref;
    char name[IMAGE_REF_MAX + 32];   /* as the client sent it */
    char why[SW_ERR_MSG_MAX];        /* the first error */
    struct registry_query *registry; /* NULL unless a query is in progress */
    bool may_ask_registry;
    bool registry_asked;
    bool local_only; /* @known is this node's image, and was neither pulled nor pushed */
    bool nodes_asked;
    bool nodes_answered;
    json_t *known; /* a node's image: the reply if the registry gives none */
    struct sw_timer registry_wait;
};

/* A query to the other nodes cannot be canceled, so @q lives until it completes. */
static void free_if_done(struct lookup *q)
{
    if (q->req != NULL || (q->nodes_asked && !q->nodes_answered))
        return;
    sw_timer_fini(&q->registry_wait);
    json_decref(q->known);
    sw_free(q);
}

static void replied(struct lookup *q)
{
    q->req = NULL;
    if (q->registry != NULL)
        registry_ask_cancel(q->registry);
    q->registry = NULL;
    sw_timer_stop(&q->registry_wait);
}

static void reply(struct lookup *q, json_t *answer)
{
    http_reply_json(q->req, 200, answer);
    replied(q);
}

static void keep_first_error(struct lookup *q, const char *why)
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

static void note_origin(struct lookup *q, bool in_registry)
{
    if (!in_registry && !http_query_bool(q->req, "registry", true))
        (void)json_object_set_new(q->known, "OnlyInCluster", json_true());
}

static void reply_known(struct lookup *q)
{
    const char *why = q->why[0] != '\0' ? q->why : "its registry does not respond";
    SW_CLEANUP(sw_free_ptr)
    char *text = sw_asprintf("using the image %s from %s node: %s", q->name,
                             q->nodes_asked ? "another" : "this", why);

    if (q->registry_asked) {
        log_warn("%s", text);
        (void)json_object_set_new(q->known, "Warnings", json_pack("[s]", text));
    }
    reply(q, json_incref(q->known));
}

static void advance(struct lookup *q);

/* Moves the member "Volumes" from @answer to the node's table, which then may lose its oldest entry. */
static void remember_volumes(const struct agent_api *a, json_t *answer)
{
    const json_t *paths = json_object_get(answer, "Volumes");
    json_t *all = a->registry_volumes;

    if (paths == nullptr)
        return;
    if (json_dumpb(paths, nullptr, 0, JSON_COMPACT) <= API_VOLUMES_HEADER_MAX)
        (void)json_object_set_new(all,
                                  sw_json_text(json_object_get(answer, "Descriptor"), "digest"),
                                  json_deep_copy(paths));
    if (json_object_size(all) > REMEMBERED_IMAGES_MAX)
        (void)json_object_del(all, json_object_iter_key(json_object_iter(all)));
    (void)json_object_del(answer, "Volumes");
}

static void on_described(void *arg, const json_t *answer, const struct sw_err *err)
{
    struct lookup *q = arg;

    q->registry = NULL;
    if (err == NULL) {
        json_t *copy = json_deep_copy(answer);

        remember_volumes(q->a, copy);
        reply(q, copy);
    } else if (q->local_only || err->code == SW_E_NOT_FOUND || err->code == -EHOSTUNREACH) {
        keep_first_error(q, err->msg);
    } else {
        http_reply_err(q->req, err);
        replied(q);
    }
    advance(q);
}

static void ask_registry(struct lookup *q)
{
    struct sw_err err;

    q->registry_asked = true;
    if (registry_describe(&q->registry, q->a->registry, q->a->loop, &q->ref,
                          http_header(q->req, "X-Registry-Auth"), q->a->registry_volumes,
                          on_described, q, &err) == 0)
        return;
    q->registry = NULL;
    keep_first_error(q, err.msg);
}

static void on_facts(void *arg, const struct image_facts *f, const char *why)
{
    struct lookup *q = arg;

    q->nodes_answered = true;
    if (f != NULL) {
        q->known =
            describe(f->manifest, f->manifest_type, f->manifest_size, f->os, f->architecture);
        if (q->req != NULL)
            note_origin(q, f->in_registry);
    } else if (!q->registry_asked) {
        keep_first_error(q, why);
    }
    advance(q);
}

static void ask_nodes(struct lookup *q)
{
    struct sw_err err = { .code = SW_E_NOT_FOUND };

    q->nodes_asked = true;
    if (image_locate(q->a->swarm, q->name, on_facts, q, &err) == 0)
        return;
    q->nodes_answered = true;
    if (!q->registry_asked)
        keep_first_error(q, err.code == SW_E_NOT_FOUND ? "this node has no such image" : err.msg);
}

/* Decides the next step. Called after every event. */
static void advance(struct lookup *q)
{
    if (q->req != NULL && q->registry != NULL) {
        if (q->known != NULL && !sw_timer_is_running(&q->registry_wait))
            sw_timer_start(&q->registry_wait, CONNECT_WAIT_MS);
        return;
    }
    if (q->req != NULL && q->known != NULL) {
        reply_known(q);
    } else if (q->req != NULL && q->nodes_answered && !q->registry_asked && q->may_ask_registry) {
        ask_registry(q);
        advance(q);
        return;
    } else if (q->req != NULL && q->nodes_answered) {
        http_reply_error(q->req, 404, "manifest unknown: %s: %s", q->name, q->why);
        q->req = NULL;
    }
    free_if_done(q);
}

static void on_registry_timeout(void *arg)
{
    struct lookup *q = arg;

    if (q->registry != NULL && registry_query_is_connected(q->registry))
        return;
    reply_known(q);
    free_if_done(q);
}

/* @digest: the name's digest in the cluster; NULL: the local image is current. */
static void begin(void *arg, const char *digest)
{
    struct lookup *q = arg;
    bool hub = strncmp(q->ref.name, HUB, strlen(HUB)) == 0;
    const struct image *here = NULL;
    struct sw_err ignored;

    if (http_is_gone(q->req)) { /* swarmd may be stopping and have closed the image store */
        http_abort(sw_steal(q->req));
        free_if_done(q);
        return;
    }
    if (image_find(q->a->images, q->name, &here, &ignored) < 0 ||
        (digest != NULL && strcmp(digest, here->manifest) != 0))
        here = NULL;
    q->local_only = here != NULL && !image_is_in_registry(here);
    if (q->may_ask_registry && (!hub || (here != NULL && here->pulled)))
        ask_registry(q);
    if (here != NULL) {
        q->known = describe(here->manifest, here->manifest_type, here->manifest_size, here->os,
                            here->architecture);
        note_origin(q, image_can_be_pulled(here, q->name));
    } else {
        ask_nodes(q);
    }
    advance(q);
}

static bool may_be_outdated(const struct lookup *q)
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
    struct lookup *q = sw_calloc(1, sizeof(*q));
    struct sw_err err = { 0 };
    int r = image_ref_parse(&q->ref, http_arg(req, "name"), &err);

    if (r < 0) {
        sw_free(q);
        http_reply_err(req, &err);
        return;
    }
    q->a = arg;
    sw_timer_init(&q->registry_wait, q->a->loop, on_registry_timeout, q);
    q->req = req;
    q->may_ask_registry = q->a->registry != NULL && http_query_bool(req, "registry", true);
    (void)snprintf(q->name, sizeof(q->name), "%s", http_arg(req, "name"));
    if (!may_be_outdated(q) || image_locate_digest(q->a->swarm, q->name, on_digest, q, &err) < 0)
        begin(q, NULL);
}

static const struct http_route routes[] = {
    { "GET", "/distribution/{name:.*}/json", on_distribution, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_distribution = { routes, SW_ARRAY_LEN(routes) };
