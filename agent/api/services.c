/* SPDX-License-Identifier: Apache-2.0
 * services.c - specifications of services on their way to the manager.
 *
 * Docker's client pins an image to the digest that its name stands for. Others, and that client
 * with --no-resolve-image, send the bare name, and nodes may hold different images under it. So the
 * digest is looked up here, as of now, and travels beside the specification: every node runs that
 * one, while the specification stays as it was written. The cluster's table of names takes
 * precedence over this node's image, because the name may have been reassigned on another
 * manager. */
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/api/docker_deploy.h"
#include "agent/cluster/member/member.h"
#include "agent/image/peer/locate.h"
#include "common/base/alloc.h"

struct posting {
    const struct agent_api *a;
    struct http_request *req;
    char *name;
    char here[IMAGE_DIGEST_LEN + 1]; /* the digest of the local image with that name; "" if none */
};

/* Return: a new reference; NULL if this node neither has @image nor has looked it up in a registry. */
static json_t *volumes_of(const struct agent_api *a, const char *image)
{
    const char *at = strrchr(image, '@');
    struct image_config *config = NULL;
    struct sw_err ignored;
    json_t *paths;

    if (a->images == NULL || image_resolve(a->images, image, &config, &ignored) < 0)
        return at != nullptr ? json_incref(json_object_get(a->registry_volumes, at + 1)) : nullptr;
    paths = json_array();
    for (size_t i = 0; i < config->n_volumes; i++)
        (void)json_array_append_new(paths, json_string(config->volumes[i]));
    image_config_free(config);
    return paths;
}

/* @image may be NULL. Return: NULL if it is not known, or the list is too long; release with sw_free(). */
static char *volumes_header(const struct agent_api *a, const char *image)
{
    json_auto_t *paths = image != nullptr ? volumes_of(a, image) : nullptr;
    char json[API_VOLUMES_HEADER_MAX];
    const size_t len = paths != nullptr
                           ? json_dumpb(paths, json, sizeof(json), JSON_COMPACT | JSON_ENSURE_ASCII)
                           : 0;

    return len > 0 && len <= sizeof(json) ? sw_strndup(json, len) : NULL;
}

/* @digest and @image, which is a reference to the same image, may be NULL. */
static void pass_on(struct http_request *req, const struct agent_api *a, const char *digest,
                    const char *image)
{
    SW_CLEANUP(sw_free_ptr) char *volumes = volumes_header(a, image);
    struct http_header headers[2];
    struct sw_err err = { 0 };
    struct http_proxy_options opt = { .add = headers };

    if (digest != NULL)
        headers[opt.n_add++] = (struct http_header){ DOCKER_IMAGE_DIGEST_HEADER, digest };
    if (volumes != NULL)
        headers[opt.n_add++] = (struct http_header){ DOCKER_IMAGE_VOLUMES_HEADER, volumes };
    if (api_manager(a, &opt.to, &err))
        http_proxy(req, a->loop, &opt);
    else
        http_reply_err(req, &err);
}

static void on_digest(void *arg, const struct image_facts *facts, const char *why)
{
    struct posting *p = arg;
    const char *digest = facts != NULL ? facts->manifest : p->here[0] != '\0' ? p->here : NULL;
    SW_CLEANUP(sw_free_ptr) char *image = NULL;

    (void)why;
    /* While swarmd stops, the image store may be closed. */
    if (digest != NULL && !http_is_gone(p->req))
        image = sw_asprintf("%s@%s", p->name, digest);
    pass_on(p->req, p->a, digest, image);
    sw_free(p->name);
    sw_free(p);
}

static const char *image_of(const json_t *body)
{
    return docker_json_str(docker_json_get(docker_json_get(body, "TaskTemplate"), "ContainerSpec"),
                           "Image");
}

/* False if @name says itself which image it is. */
static bool needs_digest(const char *name)
{
    return strchr(name, '@') == NULL && image_id_prefix(name) == NULL;
}

/* Return: borrowed; NULL if this node has no image of that name. */
static const char *local_digest(const struct agent_api *a, const char *name)
{
    const struct image *img;
    struct sw_err ignored;

    return image_find(a->images, name, &img, &ignored) == 0 ? img->manifest : NULL;
}

static void look_up(struct http_request *req, const struct agent_api *a, const char *name)
{
    struct posting *p = sw_calloc(1, sizeof(*p));
    const char *here = local_digest(a, name);
    struct sw_err ignored;

    *p = (struct posting){ a, req, sw_strdup(name), "" };
    if (here != NULL)
        strcpy(p->here, here);
    if (image_locate_digest(a->swarm, name, on_digest, p, &ignored) < 0)
        on_digest(p, NULL, NULL);
}

static void on_post(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    struct sw_err ignored = { 0 };
    const char *name = NULL;
    json_t *body = NULL;

    docker_deploy_mark(req);
    if (http_body_json(req, true, &body, &ignored) == 0)
        name = image_of(body); /* what is no JSON the manager refuses in its own words */
    if (name == NULL || !api_has_manager(a))
        pass_on(req, a, NULL, NULL);
    else if (!needs_digest(name))
        pass_on(req, a, NULL, name);
    else
        look_up(req, a, name);
    json_decref(body);
}

/* ---- all services of a stack ----------------------------------------------------------------- */

/* The values of the two headers become members of each service. Images are looked up one after another. */
struct deploying {
    const struct agent_api *a;
    struct http_request *req;
    json_t *body;
    json_t *known; /* image -> the members for it */
    size_t next;   /* in "Services" */
};

static const char *next_image(const struct deploying *d)
{
    return image_of(
        docker_json_get(json_array_get(docker_json_get(d->body, "Services"), d->next), "Spec"));
}

/* @digest is NULL if the name has one, or nobody knows the image. */
static void note_image(struct deploying *d, const char *name, const char *digest)
{
    SW_CLEANUP(sw_free_ptr)
    char *pinned = digest != NULL ? sw_asprintf("%s@%s", name, digest) : NULL;
    SW_CLEANUP(sw_free_ptr)
    char *volumes = volumes_header(d->a, needs_digest(name) ? pinned : name);

    (void)json_object_set_new(
        d->known, name, json_pack("{s:s*,s:s*}", "ImageDigest", digest, "ImageVolumes", volumes));
}

static int append_text(const char *text, size_t len, void *out)
{
    sw_buf_add(out, text, len);
    return 0;
}

static void continue_deploy(struct deploying *d);

static void on_deploy_digest(void *arg, const struct image_facts *facts, const char *why)
{
    struct deploying *d = arg;
    const char *name = next_image(d);

    (void)why;
    /* While swarmd stops, the image store may be closed. */
    if (!http_is_gone(d->req))
        note_image(d, name, facts != NULL ? facts->manifest : local_digest(d->a, name));
    continue_deploy(d);
}

static void continue_deploy(struct deploying *d)
{
    const json_t *services = docker_json_get(d->body, "Services");
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct http_proxy_options opt = { 0 };
    struct sw_err err = { 0 };

    for (; d->next < json_array_size(services) && !http_is_gone(d->req); d->next++) {
        const char *name = next_image(d);

        if (name != NULL && json_object_get(d->known, name) == NULL) {
            const bool is_tag = needs_digest(name);

            if (is_tag && image_locate_digest(d->a->swarm, name, on_deploy_digest, d, &err) == 0)
                return;
            note_image(d, name, is_tag ? local_digest(d->a, name) : NULL);
        }
        if (name != NULL)
            (void)json_object_update_missing(json_array_get(services, d->next),
                                             json_object_get(d->known, name));
    }
    (void)json_dump_callback(d->body, append_text, &text, JSON_COMPACT);
    opt.body = sw_buf_str(&text);
    if (text.len > HTTP_BODY_MAX_DEFAULT)
        http_reply_error(d->req, 400,
                         "with the digests of its images, the stack has more than %zu MiB",
                         HTTP_BODY_MAX_DEFAULT >> 20);
    else if (api_manager(d->a, &opt.to, &err))
        http_proxy(d->req, d->a->loop, &opt);
    else
        http_reply_err(d->req, &err);
    json_decref(d->body);
    json_decref(d->known);
    sw_free(d);
}

static void on_deploy(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    struct sw_err ignored = { 0 };
    struct deploying *d;
    json_t *body = NULL;

    if (!api_has_manager(a) || http_body_json(req, false, &body, &ignored) < 0) {
        pass_on(req, a, NULL, NULL);
        return;
    }
    d = sw_calloc(1, sizeof(*d));
    *d = (struct deploying){ a, req, body, json_object(), 0 };
    continue_deploy(d);
}

void api_image_tagged(const struct agent_api *a, const char *name, bool written)
{
    if (!api_has_manager(a))
        return;
    image_names_given(a->swarm->names, name);
    if (written)
        member_describe(a->member);
}

static void on_list(struct http_request *req, void *arg)
{
    docker_deploy_note_list(req);
    api_proxy(req, arg);
}

static const struct http_route routes[] = {
    { "GET", "/services", on_list, HTTP_BODY_STREAM, 0 },
    { "POST", "/services/create", on_post, HTTP_BODY_WHOLE, 0 },
    { "POST", "/services/{id}/update", on_post, HTTP_BODY_WHOLE, 0 },
    { "POST", "/stacks/{name}/deploy", on_deploy, HTTP_BODY_WHOLE, 0 },
    { "POST", "/stacks/{name}/copy", on_deploy, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_services = { routes, SW_ARRAY_LEN(routes) };
