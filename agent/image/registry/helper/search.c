/* SPDX-License-Identifier: Apache-2.0
 * search.c - `docker search`.
 *
 * Docker Hub and some other registries implement /v1/search. For the rest, the repository catalog
 * is fetched and filtered here. Source: moby registry/search.go; distribution docs/spec/api.md
 * ("Listing Repositories"). */
#include <errno.h>
#include <string.h>

#include <curl/curl.h>

#include "agent/image/registry/helper/retry.h"
#include "agent/image/registry/helper/serve.h"
#include "agent/image/unpack/frame.h"
#include "common/base/alloc.h"

#define HUB_SEARCH "https://index.docker.io"
#define ANSWER_MAX ((size_t)4 << 20)
#define PAGE       "1000"
#define PAGES_MAX  100

/* @next receives the URL of the next page, or "" after the last one. */
static int ask(struct lane *l, const char *path, json_t **out, char next[HTTP_URL_MAX],
               struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct lane_call c = {
        .method = "GET", .path = path, .file = -1, .text = &text, .text_max = ANSWER_MAX
    };
    int r = lane_ask(l, &c, err);

    (void)snprintf(next, HTTP_URL_MAX, "%s", lane_next_page(l, &c));
    if (r < 0)
        return r;
    *out = json_loadb(sw_buf_str(&text), text.len, 0, NULL);
    return *out != NULL ? 0
                        : sw_err_set(err, SW_E_PROTOCOL, "the registry's answer is not valid JSON");
}

static int send_result(const struct lane *l, const json_t *found, struct sw_err *err)
{
    char *text = json_dumps(found, JSON_COMPACT);
    int r =
        text == NULL ? sw_err_set(err, SW_E_PROTOCOL, "a search result is not a JSON object")
        : strlen(text) < FRAME_MAX && frame_write(l->report, FRAME_DATA, text, strlen(text) + 1) < 0
            ? sw_err_set(err, SW_E_CANCELED, "canceled")
            : 0;

    free(text); /* allocated by jansson */
    return r;
}

static int by_index(struct lane *l, const struct request *o, struct sw_err *err)
{
    bool hub = strcmp(l->endpoints->host, "docker.io") == 0;
    char *term = sw_allocated(curl_easy_escape(NULL, o->what, 0));
    SW_CLEANUP(sw_free_ptr)
    char *path = sw_asprintf("%s/v1/search?q=%s&n=%llu", hub ? HUB_SEARCH : "", term,
                             (unsigned long long)o->size);
    char next[HTTP_URL_MAX];
    json_t *answer = NULL;
    const json_t *results;
    int r = ask(l, path, &answer, next, err);

    results = json_object_get(answer, "results");
    for (size_t i = 0; r == 0 && i < json_array_size(results); i++)
        r = send_result(l, json_array_get(results, i), err);
    json_decref(answer);
    curl_free(term);
    return r;
}

static int by_catalog(struct lane *l, const struct request *o, struct sw_err *err)
{
    char path[HTTP_URL_MAX] = "/v2/_catalog?n=" PAGE;
    uint64_t found = 0;
    int r = 0;

    for (unsigned page = 0; r == 0 && path[0] != '\0' && page < PAGES_MAX; page++) {
        char next[HTTP_URL_MAX];
        json_t *answer = NULL;
        const json_t *names;

        r = ask(l, path, &answer, next, err);
        names = json_object_get(answer, "repositories");
        for (size_t i = 0; r == 0 && found < o->size && i < json_array_size(names); i++) {
            const char *name = json_string_value(json_array_get(names, i));
            json_t *one = name == NULL || strstr(name, o->what) == NULL
                              ? NULL
                              : json_pack("{s:s, s:s}", "name", name, "description", "");

            if (one == NULL)
                continue;
            found++;
            r = send_result(l, one, err);
            json_decref(one);
        }
        json_decref(answer);
        strcpy(path, found < o->size ? next : "");
    }
    return r;
}

int search(struct lane *l, const struct request *o, json_t *out, struct sw_err *err)
{
    struct sw_err why;
    int r = by_index(l, o, err);

    (void)out;
    if (r == 0 || r == SW_E_CANCELED || r == SW_E_UNAVAILABLE || r == -EHOSTUNREACH ||
        r == SW_E_DEADLINE || strcmp(l->endpoints->host, "docker.io") == 0)
        return r;
    r = by_catalog(l, o, &why);
    if (r == SW_E_UNAUTHORIZED || r == SW_E_UNAVAILABLE || r == SW_E_CANCELED)
        *err = why;
    else if (r < 0)
        (void)sw_err_set(err, SW_E_NOT_FOUND,
                         "registry %s supports neither search nor listing its repositories: %.250s",
                         l->endpoints->host, why.msg);
    return r == 0 ? 0 : err->code;
}
