/* SPDX-License-Identifier: Apache-2.0
 * sizes.c - the size of containers' writable layers, for docker ps --size, docker inspect --size
 * and docker system df. */
#include <string.h>

#include "agent/api/api_priv.h"
#include "common/base/alloc.h"
#include "common/base/strs.h"
#include "common/json/member.h"

/* The writable layer is containers/ID/upper in the state directory. */
void api_sizes_start(struct sw_sizes **out, const struct agent_api *a, const json_t *containers,
                     void (*done)(void *arg, const uint64_t *bytes), void *arg)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs paths = { 0 };

    for (size_t i = 0; i < json_array_size(containers); i++)
        sw_strs_take(&paths, sw_asprintf("%s/containers/%s/upper", a->state_dir,
                                         sw_json_text(json_array_get(containers, i), "Id")));
    *out = sw_sizes_start(a->loop, (const char *const *)paths.v, paths.n, done, arg);
}

void api_sizes_put(const struct agent_api *a, json_t *containers, const uint64_t *bytes)
{
    json_t *c;
    size_t i;

    json_array_foreach(containers, i, c)
    {
        const char *id = sw_json_text(c, "ImageID"); /* only list entries have this field */
        const struct image *img = NULL;
        struct sw_err ignored;
        uint64_t whole = bytes[i];

        if (image_find(a->images, *id != '\0' ? id : sw_json_text(c, "Image"), &img, &ignored) == 0)
            whole += image_size(img);
        if (bytes[i] > 0 || *id == '\0') /* list entries omit a size of 0 */
            (void)json_object_set_new(c, "SizeRw", json_integer((json_int_t)bytes[i]));
        (void)json_object_set_new(c, "SizeRootFs", json_integer((json_int_t)whole));
    }
}

/* ---- a reply that waits for the sizes ---- */

struct sized {
    const struct agent_api *a;
    struct http_request *req;
    json_t *answer;
    json_t *containers; /* @answer if it is a list, otherwise a list that holds it */
    struct sw_sizes *counting;
};

static void sized_free(struct sized *s)
{
    json_decref(s->answer);
    json_decref(s->containers);
    sw_free(s);
}

static void on_counted(void *arg, const uint64_t *bytes)
{
    struct sized *s = arg;

    api_sizes_put(s->a, s->containers, bytes);
    http_reply_json(s->req, 200, json_incref(s->answer));
    sized_free(s);
}

static void on_gone(struct http_request *req, void *arg)
{
    struct sized *s = arg;

    sw_sizes_cancel(s->counting);
    http_abort(req);
    sized_free(s);
}

void api_reply_sized(struct http_request *req, const struct agent_api *a, json_t *answer)
{
    struct sized *s = http_query_bool(req, "size", false) ? sw_calloc(1, sizeof(*s)) : NULL;

    if (s == NULL) {
        http_reply_json(req, 200, answer);
        return;
    }
    *s = (struct sized){ .a = a, .req = req, .answer = answer };
    s->containers = json_is_array(answer) ? json_incref(answer) : json_pack("[O]", answer);
    api_sizes_start(&s->counting, a, s->containers, on_counted, s);
    http_on_close(req, on_gone, s);
}
