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
#include "agent/cluster/member/member.h"
#include "agent/image/peer/locate.h"
#include "common/base/alloc.h"

struct posting {
    const struct agent_api *a;
    struct http_request *req;
    char here[IMAGE_DIGEST_LEN + 1]; /* the digest of the local image with that name; "" if none */
};

static void pass_on(struct http_request *req, const struct agent_api *a, const char *digest)
{
    const struct http_header header = { DOCKER_IMAGE_DIGEST_HEADER, digest };
    struct sw_err err = { 0 };
    struct http_proxy_options opt = { .add = &header, .n_add = digest != NULL ? 1 : 0 };

    if (api_manager(a, &opt.to, &err))
        http_proxy(req, a->loop, &opt);
    else
        http_reply_err(req, &err);
}

static void on_digest(void *arg, const struct image_facts *facts, const char *why)
{
    struct posting *p = arg;
    const char *digest = facts != NULL ? facts->manifest : NULL;

    (void)why;
    pass_on(p->req, p->a, digest != NULL || p->here[0] == '\0' ? digest : p->here);
    sw_free(p);
}

/* The name to look up; NULL: none, or it says itself which image it is. */
static const char *open_name(const json_t *body)
{
    const json_t *container =
        docker_json_get(docker_json_get(body, "TaskTemplate"), "ContainerSpec");
    const char *name = docker_json_str(container, "Image");

    return name != NULL && strchr(name, '@') == NULL && image_id_prefix(name) == NULL ? name : NULL;
}

static void look_up(struct http_request *req, const struct agent_api *a, const char *name)
{
    struct posting *p = sw_calloc(1, sizeof(*p));
    const struct image *img;
    struct sw_err ignored;

    p->a = a;
    p->req = req;
    if (image_find(a->images, name, &img, &ignored) == 0)
        strcpy(p->here, img->manifest);
    if (image_locate_digest(a->swarm, name, on_digest, p, &ignored) < 0)
        on_digest(p, NULL, NULL);
}

static void on_post(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    struct sw_err ignored = { 0 };
    const char *name = NULL;
    json_t *body = NULL;

    if (http_body_json(req, true, &body, &ignored) == 0)
        name = open_name(body); /* what is no JSON the manager refuses in its own words */
    if (name == NULL || !api_has_manager(a))
        pass_on(req, a, NULL);
    else
        look_up(req, a, name);
    json_decref(body);
}

void api_image_tagged(const struct agent_api *a, const char *name, bool written)
{
    if (!api_has_manager(a))
        return;
    image_names_given(a->swarm->names, name);
    if (written)
        member_describe(a->member);
}

static const struct http_route routes[] = {
    { "POST", "/services/create", on_post, HTTP_BODY_WHOLE, 0 },
    { "POST", "/services/{id}/update", on_post, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_services = { routes, SW_ARRAY_LEN(routes) };
