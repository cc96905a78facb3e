/* SPDX-License-Identifier: Apache-2.0
 * post.c - post a message to a webhook. */
#include "agent/image/registry/helper/retry.h"
#include "agent/image/registry/helper/serve.h"

int post_message(struct lane *l, const struct request *o, json_t *out, struct sw_err *err)
{
    struct http_client_post p = { .url = o->what,
                                  .headers = json_object_get(o->all, "headers"),
                                  .body = json_string_value(json_object_get(o->all, "body")) };

    if (p.url == NULL || p.body == NULL)
        return sw_err_set(err, SW_E_PROTOCOL, "the request has no URL or no body");
    if (http_client_post(&l->http_client, l->endpoints, &p, err) < 0)
        return err->code;
    (void)json_object_set_new(out, "status", json_integer(p.status));
    (void)json_object_set_new(out, "retry_after", json_integer(p.retry_after_s));
    return 0;
}
