/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/audit/audit.h"

#include <string.h>

#include "agent/api/audit/author.h"
#include "common/base/alloc.h"
#include "common/base/list.h"
#include "common/http/docker.h"
#include "common/http/object_name.h"
#include "common/http/observe.h"

struct audit {
    struct audit_log *log; /* NULL if it is switched off */
    struct authors authors;
    struct sw_list entries;
    audit_name_fn *find_name; /* or NULL */
    void *find_name_arg;
};

/* A logged request that is not finished. */
struct entry {
    struct sw_list link;
    struct audit *audit;
    json_t *record; /* NULL once it has been written */
    bool reads;
};

static void write_entry(struct entry *e, const char *result)
{
    if (e->record == NULL)
        return;
    (void)json_object_set_new(e->record, "Result", json_string(result));
    audit_log_add(e->audit->log, e->record);
    json_decref(sw_steal(e->record));
}

/* @author->client is owned. Return: NULL if nothing is to be written. */
static struct entry *entry_new(struct audit *a, struct http_request *req,
                               const struct author *author)
{
    json_auto_t *client = author->client;
    char name[HTTP_OBJECT_NAME_MAX + 1];
    const bool has_name =
        a->find_name != NULL && a->find_name(a->find_name_arg, req, name, sizeof(name));
    struct entry *e;

    if (has_name)
        http_set_object_name(req, name); /* for the log of a manager that has passed it on */
    if (a->log == NULL)
        return NULL;
    e = sw_calloc(1, sizeof(*e));
    e->record = audit_record_new(req);
    audit_record_set(e->record, "Author", author->text);
    (void)json_object_set(e->record, "Client", client);
    audit_record_set(e->record, "Name", has_name ? name : NULL);
    e->audit = a;
    e->reads = audit_only_reads(http_method(req), http_path(req));
    sw_list_push_back(&a->entries, &e->link);
    return e;
}

static void *on_client_request(void *arg, struct http_request *req)
{
    struct audit *a = arg;
    struct http_peer peer;
    struct author author;

    if (!audit_is_logged(http_method(req), http_path(req)) || audit_is_dry_run(req)) {
        (void)http_replace_request_header(req, DOCKER_AUTHOR_HEADER, NULL);
        return NULL;
    }
    http_peer(req, &peer);
    author_of_peer(&a->authors, &peer, &author);
    /* Without memory the header is absent, and the manager records no author. */
    (void)http_replace_request_header(req, DOCKER_AUTHOR_HEADER, author.text);
    return entry_new(a, req, &author);
}

static void *on_manager_request(void *arg, struct http_request *req)
{
    struct author author;

    if (!audit_is_logged(http_method(req), http_path(req)))
        return NULL;
    author_of_manager(http_author(req), &author);
    return entry_new(arg, req, &author);
}

static void on_answered(void *context, const struct http_answer_head *head)
{
    struct entry *e = context;

    audit_record_add_response(e->record, head);
    if (http_is_refused(head))
        write_entry(e, "failed");
    else if (head->kind != HTTP_ANSWER_STREAM || e->reads)
        write_entry(e, "ok");
}

static void on_end(void *context, enum http_outcome outcome)
{
    static const char *const results[] = {
        [HTTP_OUTCOME_COMPLETE] = "ok",
        [HTTP_OUTCOME_STREAM_ERROR] = "failed",
        [HTTP_OUTCOME_CUT] = "interrupted",
    };
    struct entry *e = context;

    write_entry(e, results[outcome]);
    sw_list_del(&e->link);
    sw_free(e);
}

void audit_resolve_names(struct audit *a, audit_name_fn *fn, void *arg)
{
    a->find_name = fn;
    a->find_name_arg = arg;
}

void audit_watch_clients(struct audit *a, struct http_router *r)
{
    static const struct http_observer observer = { on_client_request, on_answered, on_end };

    http_router_observe(r, &observer, a);
}

void audit_watch_managers(struct audit *a, struct http_router *r)
{
    static const struct http_observer observer = { on_manager_request, on_answered, on_end };

    http_router_observe(r, &observer, a);
}

int audit_read(struct audit *a, const struct audit_query *q, audit_read_done *done, void *arg,
               struct sw_err *err)
{
    if (a->log == NULL)
        return sw_err_set(err, SW_E_CONFLICT, "this node writes no audit log: audit-log-size is 0");
    return audit_log_read(a->log, q, done, arg, err);
}

int audit_new(struct audit **out, const struct audit_options *o, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct audit *a = sw_calloc(1, sizeof(*a));
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s/audit", o->state_dir);

    if (o->max_bytes > 0 && audit_log_new(&a->log, o->loop, dir, (uint64_t)o->max_bytes, err) < 0)
        return err->code;
    a->authors.hostname = o->hostname;
    a->authors.containers = o->containers;
    sw_list_init(&a->entries);
    *out = sw_steal(a);
    return 0;
}

void audit_stop(struct audit *a)
{
    a->authors.containers = NULL;
    if (a->log != NULL)
        audit_log_stop(a->log);
}

void audit_free(struct audit *a)
{
    if (a == NULL)
        return;
    sw_list_each_safe(l, &a->entries)
    {
        on_end(sw_list_entry(l, struct entry, link), HTTP_OUTCOME_CUT);
    }
    audit_log_free(a->log);
    sw_free(a);
}
