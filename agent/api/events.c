/* SPDX-License-Identifier: Apache-2.0
 * events.c - GET /events: replays the stored events from `since`, then streams new ones up to
 * `until`.
 *
 * Traefik and similar programs list the containers, and only then ask for events. They would never
 * learn of a task that starts in between, as one often does when a drain starts a whole project.
 * Such a process therefore also gets the events of tasks since its list.
 *
 * Source: moby daemon/server/router/system (getEvents), api/types/events. */
#include <stdlib.h>
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/base/event/event.h"
#include "agent/base/event/filter.h"
#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/http/peer.h"
#include "common/io/timer.h"

#define LISTING_MAX_AGE_NS (10 * SW_NS_PER_S)

struct listener {
    struct http_request *req;
    struct api_event_source source;
    struct event_reader *reader;
    struct docker_filters *filters;
    struct sw_timer until;
    int64_t only_tasks_before_ns;
    bool over; /* `until` has passed; only the queued events remain to be sent */
};

/* ---- one event ------------------------------------------------------------------------------- */

static void set_text(json_t *o, const char *key, const char *value)
{
    if (value != NULL && *value != '\0')
        (void)json_object_set_new(o, key, json_string(value));
}

/* "status", "id" and "from" are the format before API 1.22. docker-compose 1 still reads them. */
static json_t *event_json(const struct event *e)
{
    bool container = strcmp(e->type, "container") == 0;
    json_t *o = json_object();
    json_t *attributes = json_object();

    if (container || strcmp(e->type, "image") == 0) {
        set_text(o, "status", e->action);
        set_text(o, "id", e->id);
    }
    if (container)
        set_text(o, "from", event_value(e, "image"));
    for (size_t i = 0; i < e->n_attributes; i++)
        (void)json_object_set_new(attributes, e->attributes[i].name,
                                  json_string(e->attributes[i].value));
    (void)json_object_set_new(o, "Type", json_string(e->type));
    (void)json_object_set_new(o, "Action", json_string(e->action));
    (void)json_object_set_new(o, "Actor",
                              json_pack("{s:s, s:o}", "ID", e->id, "Attributes", attributes));
    (void)json_object_set_new(o, "scope", json_string(e->scope));
    (void)json_object_set_new(o, "time", json_integer(e->time_ns / SW_NS_PER_S));
    (void)json_object_set_new(o, "timeNano", json_integer(e->time_ns));
    return o;
}

/* ---- listeners ---- */

static void listener_free(struct listener *l)
{
    event_reader_free(l->reader);
    docker_filters_free(l->filters);
    sw_timer_fini(&l->until);
    if (l->source.done != NULL)
        l->source.done(l->source.arg);
    sw_free(l);
}

static bool wants(const struct event *e, void *arg)
{
    const struct listener *l = arg;

    if (http_api_version(l->req) < 146 && strcmp(e->type, "image") == 0 &&
        strcmp(e->action, "create") == 0)
        return false;
    if (e->time_ns < l->only_tasks_before_ns && event_value(e, "com.docker.swarm.task.id") == NULL)
        return false;
    return event_matches(e, l->filters);
}

static bool take(const struct event *e, void *arg)
{
    return http_stream_json(((struct listener *)arg)->req, event_json(e)) <= HTTP_STREAM_HIGH;
}

static void on_ended(void *arg)
{
    struct listener *l = arg;
    struct http_request *req = l->req;

    l->reader = NULL;
    listener_free(l);
    http_abort(req); /* a stream that was cut off must not look complete */
}

static void on_gone(struct http_request *req, void *arg)
{
    listener_free(arg);
    http_abort(req);
}

static void end_if_over(struct listener *l)
{
    struct http_request *req = l->req;

    if (!l->over || event_reader_unread(l->reader) > 0)
        return;
    listener_free(l);
    http_stream_end(req);
}

static void on_drain(struct http_request *req, void *arg)
{
    struct listener *l = arg;

    (void)req;
    event_reader_go_on(l->reader);
    end_if_over(l);
}

static void on_until(void *arg)
{
    struct listener *l = arg;

    l->over = true;
    end_if_over(l);
}

/* ---- the request ---- */

/* Parses "1136073845.000000001", as the Docker client sends it, or RFC 3339. @out is 0 if the
 * parameter is absent. An explicit 0 becomes 1 ns, so that since=0 replays all stored events. */
static int query_time(const struct http_request *req, const char *name, int64_t *out,
                      struct sw_err *err)
{
    const char *text = http_query(req, name);
    int64_t fraction = 0;
    int64_t unit = SW_NS_PER_S;
    const char *end = text;
    int64_t s = -1;

    *out = 0;
    if (text == NULL || *text == '\0' || sw_rfc3339_parse(text, out))
        return 0;
    if (sw_int_scan(&end, 10, &s) == 0 && *end == '.') {
        for (end++; *end >= '0' && *end <= '9'; end++) {
            unit /= 10;
            fraction += (*end - '0') * unit;
        }
    }
    if (*end != '\0' || s < 0 || s > INT64_MAX / SW_NS_PER_S - 1)
        return sw_err_set(err, SW_E_INVALID, "invalid value for \"%s\": %s", name, text);
    *out = SW_MAX(s * SW_NS_PER_S + fraction, INT64_C(1));
    return 0;
}

static int read_query(struct listener *l, struct event_reader_options *o, struct sw_err *err)
{
    if (query_time(l->req, "since", &o->since_ns, err) < 0 ||
        query_time(l->req, "until", &o->until_ns, err) < 0)
        return err->code;
    if (o->until_ns != 0 && o->until_ns < o->since_ns)
        return sw_err_set(err, SW_E_INVALID, "`since` time (%s) cannot be after `until` time (%s)",
                          http_query(l->req, "since"), http_query(l->req, "until"));
    return docker_filters_of(&l->filters, l->req, NULL, err);
}

void api_events_serve(struct http_request *req, const struct api_event_source *source)
{
    struct listener *l = sw_calloc(1, sizeof(*l));
    struct event_reader_options o = { .wants = wants, .take = take, .ended = on_ended, .arg = l };
    struct sw_err err;
    int64_t left_ns;

    l->req = req;
    l->source = *source;
    if (read_query(l, &o, &err) < 0) {
        listener_free(l);
        http_reply_err(req, &err);
        return;
    }
    if (o.since_ns == 0 && o.until_ns == 0 && source->listed_ns != 0) {
        o.since_ns = source->listed_ns;
        l->only_tasks_before_ns = event_now(source->log);
    }
    sw_timer_init(&l->until, source->loop, on_until, l);
    l->reader = event_reader_new(source->log, &o);
    left_ns = o.until_ns > 0 ? o.until_ns - sw_now_ns() : 0;

    http_stream_start(req, 200, "application/json");
    http_on_close(req, on_gone, l);
    http_on_drain(req, on_drain, l);
    event_reader_go_on(l->reader);
    if (left_ns > 0)
        sw_timer_start(&l->until, (uint64_t)(left_ns / SW_NS_PER_MS) + 1);
    else if (o.until_ns != 0)
        on_until(l);
}

/* Return: 0 unless the client is a local process. */
static int pid_of(const struct http_request *req)
{
    struct http_peer peer;

    http_peer(req, &peer);
    return peer.kind == HTTP_PEER_UNIX ? peer.pid : 0;
}

/* Return: the entry of @pid, or else the oldest. */
static struct api_listing *find_listing(struct agent_api *a, int pid)
{
    struct api_listing *oldest = a->listings;

    for (size_t i = 0; i < SW_ARRAY_LEN(a->listings); i++) {
        if (a->listings[i].pid == pid)
            return &a->listings[i];
        if (a->listings[i].time_ns < oldest->time_ns)
            oldest = &a->listings[i];
    }
    return oldest;
}

void api_events_note_listing(struct agent_api *a, const struct http_request *req)
{
    const int pid = pid_of(req);

    if (pid != 0)
        *find_listing(a, pid) = (struct api_listing){ pid, event_now(a->events) };
}

static void on_events(struct http_request *req, void *arg)
{
    struct agent_api *a = arg;
    struct api_event_source source = { .loop = a->loop, .log = a->events };
    const int pid = pid_of(req);
    struct api_listing *listing = find_listing(a, pid);

    if (listing->pid == pid && event_now(a->events) - listing->time_ns < LISTING_MAX_AGE_NS) {
        source.listed_ns = listing->time_ns;
        *listing = (struct api_listing){ 0 };
    }
    api_events_serve(req, &source);
}

static const struct http_route routes[] = {
    { "GET", "/events", on_events, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_events = { routes, SW_ARRAY_LEN(routes) };
