/* SPDX-License-Identifier: Apache-2.0
 * list.h - responses whose size depends on the cluster, produced in slices.
 *
 * A route supplies a step function that examines about one object per call. A slice calls it until
 * a fixed amount of work is done or output is produced. All lists together get a few slices per
 * turn of the loop. README.md says what a list that spans several slices guarantees. */
#ifndef SWARM_MANAGER_API_LIST_H
#define SWARM_MANAGER_API_LIST_H

#include <jansson.h>

#include "common/base/buf.h"
#include "common/http/docker.h"
#include "common/io/timer.h"
#include "common/io/turn_queue.h"
#include "manager/view/cursor.h"

#define API_LISTS_MAX     256 /* lists that are past their first slice; one more gets 503 */
#define API_LIST_STALL_MS (HTTP_STALL_S * 1000) /* then a client that does not read is cut off */

/* Work is counted in units of about 2 ns, and never measured by a clock. */
#define API_WORK_SLICE     ((size_t)1 << 20)
#define API_WORK_OBJECT    256                 /* examining one object */
#define API_WORK_JSON_BYTE 16                  /* producing one byte with jansson */
#define API_SLICE_BYTES    ((size_t)256 << 10) /* a slice also ends after this much output */

struct api;
struct api_list;
struct api_lists; /* opaque: the lists in progress */

enum { API_LIST_MORE = 0, API_LIST_END = 1 };

struct api_list_ops {
    size_t size;                /* of the route's struct, which begins with a struct api_list */
    const char *const *filters; /* the accepted filter names; NULL if filters are ignored */
    /** step() - Return: API_LIST_MORE; API_LIST_END; < 0 with @err. */
    int (*step)(struct api_list *l, struct sw_err *err);
    /** fini() - release what the route's struct holds. May be NULL. */
    void (*fini)(struct api_list *l);
};

struct api_list {
    struct api *a;
    struct http_request *req;
    struct docker_filters *filters;
    struct sw_buf out;        /* output that has not been sent yet */
    const char *content_type; /* of the response; static */
    const char *suffix;       /* ends the response; static */
    size_t n_items;           /* elements of the current JSON array or object so far */
    size_t work;       /* done in the current slice; a step adds what is unusually expensive */
    uint64_t end_key;  /* objects with this key or a larger one are newer than the list */
    size_t send_bytes; /* output is held back until there is this much; not 0 */

    /* private to list.c */
    const struct api_list_ops *ops;
    struct sw_list link;  /* among all lists */
    struct sw_list queue; /* while it waits for a slice */
    struct sw_timer stall;
    struct view_cursor cursor;
    uint64_t *keys; /* from the id index, ascending; NULL if @cursor is used */
    size_t n_keys;
    size_t next_key;
    size_t step_work;
    bool counted;   /* towards API_LISTS_MAX */
    bool streaming; /* the status has been sent */
};

/** api_lists_new() - @turns may be NULL. @stall_ms: 0 for API_LIST_STALL_MS. */
struct api_lists *api_lists_new(struct uv_loop_s *loop, struct sw_turn_queue *turns,
                                unsigned stall_ms);
/** api_lists_free() - fails the lists in progress. NULL is legal. */
void api_lists_free(struct api_lists *all);

/**
 * api_list_new() - prepare a JSON array as the response to @req, and parse its filters
 *
 * Return: the zeroed struct of the route, to be passed to api_list_start() or api_list_fail();
 * NULL if the request has been answered with an error.
 */
void *api_list_new(struct api *a, struct http_request *req, const struct api_list_ops *ops);
/** api_list_set_text() - make the response of the new list @l a text of the static @content_type,
 * instead of a JSON array. */
void api_list_set_text(struct api_list *l, const char *content_type);
/** api_list_start() - produce the response, now or later; then finish the request and free @l.
 * @n_objects: about how many it will examine. Short lists do not wait behind long ones. */
void api_list_start(struct api_list *l, size_t n_objects);
/** api_list_fail() - finish the request with @err, or cut it off if it has begun, and free @l. */
void api_list_fail(struct api_list *l, const struct sw_err *err);

/** api_list_has_filter() - true if the request has a value for the filter @name. */
bool api_list_has_filter(const struct api_list *l, const char *name);

/** api_list_next() - in a step: the next object of @kind, or NULL at the end. If the index can
 * answer the "id" filter, only those objects are returned. The caller still applies all filters. */
struct view_object *api_list_next(struct api_list *l, enum view_kind kind);
/** api_list_advance() - view_cursor_next(), but it ends before objects newer than the list. */
struct view_object *api_list_advance(struct api_list *l, struct view_cursor *c);
/** api_list_item() - begin an element, which the caller then writes to @l->out. */
void api_list_item(struct api_list *l);
/** api_list_dump() - write @value, which is owned. NULL fails the list. */
void api_list_dump(struct api_list *l, json_t *value);
/** api_list_dump_open() - like api_list_dump() for an object, without its closing brace. */
void api_list_dump_open(struct api_list *l, json_t *object);
/** api_list_add() - api_list_item(), then api_list_dump(). */
void api_list_add(struct api_list *l, json_t *value);

#endif
