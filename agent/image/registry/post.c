/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/registry/post.h"

#include <string.h>

#include "agent/image/registry/query.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"

#define TIMEOUT_MS  10000 /* for the whole request */
#define DEADLINE_MS 15000 /* in case swarm-registry does not report that timeout */

/* Return: "https://host:port" without a user and password, for sw_free(). */
static char *origin_of(const char *url)
{
    const char *scheme_end = strstr(url, "://");
    const char *start = scheme_end != NULL ? scheme_end + 3 : url;
    const char *end = start + strcspn(start, "/?#");
    const char *host = end;

    while (host > start && host[-1] != '@')
        host--;
    return sw_asprintf("%s://%.*s", strncmp(url, "https:", 6) == 0 ? "https" : "http",
                       (int)SW_MIN(end - host, (ptrdiff_t)300), host);
}

static json_t *setup_of(const struct registry_settings *s, const struct registry_post *what)
{
    SW_CLEANUP(sw_free_ptr) char *origin = origin_of(what->url);
    json_t *headers = json_array();

    for (size_t i = 0; i < what->n_headers; i++)
        (void)json_array_append_new(headers, json_string(what->headers[i]));
    return json_pack("{s:s, s:i, s:s, s:{s:s, s:s, s:o, s:s}}", "config", s->config_dir,
                     "timeout_ms", TIMEOUT_MS, "web", origin, "post", "do", "post", "what",
                     what->url, "headers", headers, "body", what->body);
}

int registry_post(struct registry_query **out, const struct registry_settings *s,
                  struct uv_loop_s *loop, const struct registry_post *what, registry_answer *done,
                  void *arg, struct sw_err *err)
{
    json_t *setup = setup_of(s, what);
    const struct registry_query q = { .setup = setup,
                                      .request = json_incref(json_object_get(setup, "post")),
                                      .deadline_ms = DEADLINE_MS,
                                      .done = done,
                                      .arg = arg };

    return registry_query_start(out, s, loop, &q, err);
}
