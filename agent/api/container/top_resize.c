/* SPDX-License-Identifier: Apache-2.0
 * top_resize.c - GET /containers/{id}/top and POST /containers/{id}/resize. */
#include <stdio.h>
#include <stdlib.h>

#include "agent/api/api_priv.h"
#include "agent/api/container/ps.h"
#include "agent/base/event/event.h"
#include "common/base/alloc.h"
#include "common/base/compare.h"

static void on_top(struct http_request *req, void *arg)
{
    SW_CLEANUP(sw_free_ptr) pid_t *pids = NULL;
    struct ps_world world;
    struct ps_format f;
    struct container_ref c = { 0 };
    struct sw_err err;
    json_t *rows;
    size_t n = 0;
    int r = ps_parse(&f, http_query(req, "ps_args"), &err);

    if (r == 0)
        r = api_container_find(arg, http_arg(req, "id"), &c, &err);
    if (r == 0 && c.container == NULL)
        r = sw_err_set(&err, SW_E_CONFLICT, "Container %s is not running", c.id);
    if (r == 0)
        r = container_pids(c.container, &pids, &n, &err);
    if (r < 0) {
        http_reply_err(req, &err);
        return;
    }
    if (pids != NULL)
        qsort(pids, n, sizeof(*pids), sw_compare_u32);
    ps_world_now(&world);
    rows = json_array();
    for (size_t i = 0; pids != NULL && i < n; i++) {
        json_t *row = ps_row(&f, &world, pids[i]);

        if (row != NULL) /* NULL if the process has exited meanwhile */
            (void)json_array_append_new(rows, row);
    }
    api_container_event(arg, c.id, "top", NULL, 0);
    http_reply_json(req, 200, json_pack("{s:o,s:o}", "Titles", ps_titles(&f), "Processes", rows));
}

int api_terminal_size(const struct http_request *req, unsigned *rows, unsigned *cols,
                      struct sw_err *err)
{
    int64_t h = 0;
    int64_t w = 0;

    if (http_query_int(req, "h", 0, &h, err) < 0 || http_query_int(req, "w", 0, &w, err) < 0)
        return err->code;
    if (h < 0 || h > UINT16_MAX || w < 0 || w > UINT16_MAX)
        return sw_err_set(err, SW_E_INVALID, "h and w must be between 0 and %d", UINT16_MAX);
    *rows = (unsigned)h;
    *cols = (unsigned)w;
    return 0;
}

static void on_resize(struct http_request *req, void *arg)
{
    char height[12];
    char width[12];
    const struct event_attribute more[] = { { "height", height }, { "width", width } };
    struct container_ref c = { 0 };
    struct sw_err err;
    unsigned rows = 0;
    unsigned cols = 0;
    int r = api_terminal_size(req, &rows, &cols, &err);

    if (r == 0)
        r = api_container_find(arg, http_arg(req, "id"), &c, &err);
    if (r == 0 && c.container == NULL)
        r = sw_err_set(&err, SW_E_CONFLICT, "Container %s is not running", c.id);
    if (r == 0)
        r = container_resize(c.container, rows, cols, &err);
    if (r < 0) {
        http_reply_err(req, &err);
        return;
    }
    (void)snprintf(height, sizeof(height), "%u", rows);
    (void)snprintf(width, sizeof(width), "%u", cols);
    api_container_event(arg, c.id, "resize", more, SW_ARRAY_LEN(more));
    http_reply_empty(req, 200);
}

static const struct http_route routes[] = {
    { "GET", "/containers/{id:.*}/top", on_top, HTTP_BODY_WHOLE, 0 },
    { "POST", "/containers/{id:.*}/resize", on_resize, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_top_resize = { routes, SW_ARRAY_LEN(routes) };
