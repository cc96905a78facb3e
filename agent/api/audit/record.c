/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/audit/record.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/http/object_name.h"
#include "common/rules/shown_text.h"

#define CREATED_BYTES_MAX 4096 /* a longer response is not searched for an ID */
#define LIST_BYTES_MAX    8192 /* of a list of objects: 300 IDs, and the line can still be read */

/* POST routes that change nothing. Here '*' matches one path segment. */
static const char *const unlogged_posts[] = {
    "/containers/*/wait", "/containers/*/resize",
    "/exec/*/resize",     "/session",
    "/configs/*/compare", "/nodes/df",
    "/nodes/volumes",     "/nodes/diagnose",
    "/nodes/*/ping",      "/services/preview",
    "/snapshots/list",    "/snapshots/local/list",
    "/snapshots/probe",   "/nodes/*/volumes/*/check-project",
    "/services/watch",    "/watch",
};

/* GET routes that return data or keys. Here '*' matches any text. */
static const char *const logged_gets[] = {
    "/containers/*/archive", "/containers/*/export", "/containers/*/attach/ws",
    "/containers/*/logs",    "/services/*/logs",     "/tasks/*/logs",
    "/images/get",           "/images/*/get",        "/swarm", /* the join tokens */
    "/swarm/unlockkey",      "/swarm/backup",        "/plugins/*/logs",
    "/snapshots/key",        "/stacks/*/logs",
};

/* Query parameters that name an object or choose an action. All others may hold secrets: buildargs,
 * labels, changes, remote, fromSrc, and whatever a future route adds. */
static const char *const logged_parameters[] = {
    "name",
    "container",
    "fromImage",
    "repo",
    "tag",
    "t",
    "path",
    "force",
    "v",
    "all",
    "signal",
    "replace",
    "pause",
    "rollback",
    "to",
    "node",
    "port",
    "check",
    "rotateWorkerToken",
    "rotateManagerToken",
    "rotateManagerUnlockKey",
};

static bool matches(const char *const *patterns, size_t n, const char *path, int flags)
{
    for (size_t i = 0; i < n; i++) {
        if (fnmatch(patterns[i], path, flags) == 0)
            return true;
    }
    return false;
}

bool audit_is_logged(const char *method, const char *path)
{
    if (strcmp(method, "GET") == 0)
        return matches(logged_gets, SW_ARRAY_LEN(logged_gets), path, 0);
    if (strcmp(method, "POST") == 0)
        return !matches(unlogged_posts, SW_ARRAY_LEN(unlogged_posts), path, FNM_PATHNAME);
    return strcmp(method, "HEAD") != 0;
}

bool audit_is_dry_run(const struct http_request *req)
{
    static const char *const routes[] = { "/stacks/*/deploy", "/stacks/*/rollback" };

    return strcmp(http_method(req), "POST") == 0 && http_query_bool(req, "dry-run", false) &&
           matches(routes, SW_ARRAY_LEN(routes), http_path(req), FNM_PATHNAME);
}

bool audit_only_reads(const char *method, const char *path)
{
    return strcmp(method, "GET") == 0 || fnmatch("*/volumes/*/export", path, 0) == 0;
}

static void set_text(json_t *object, const char *key, const char *text, size_t max_bytes)
{
    char shown[LIST_BYTES_MAX + 1];

    if (text == NULL || text[0] == '\0')
        return;
    (void)snprintf(shown, sizeof(shown), "%.*s", (int)max_bytes, text);
    sw_shown_text(shown, max_bytes + 1);
    (void)json_object_set_new(object, key, json_string(shown));
}

void audit_record_set(json_t *object, const char *key, const char *text)
{
    set_text(object, key, text, AUDIT_TEXT_MAX);
}

/* A user may give a URL where a name belongs, and a URL may hold a password or a token. */
static void add_without_url(struct sw_buf *out, const char *text)
{
    const char *url = strstr(text, "://");

    sw_buf_add(out, text, url != NULL ? (size_t)(url - text) : strlen(text));
    if (url != NULL)
        sw_buf_puts(out, "://...");
}

/* The values of a repeated parameter are separated by commas. */
static void add_parameter(json_t *query, const struct http_request *req, const char *name,
                          size_t max_bytes)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf values = SW_BUF_INIT;
    const char *value;

    for (size_t i = 0; values.len < max_bytes && (value = http_query_nth(req, name, i)) != NULL;
         i++) {
        if (i > 0)
            sw_buf_putc(&values, ',');
        add_without_url(&values, value);
    }
    set_text(query, name, sw_buf_str(&values), max_bytes);
}

json_t *audit_record_new(const struct http_request *req)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf path = SW_BUF_INIT;
    json_auto_t *query = json_object();
    json_t *record = json_object();

    add_without_url(&path, http_path(req));
    audit_record_set(record, "Method", http_method(req));
    audit_record_set(record, "Path", sw_buf_str(&path));
    for (size_t i = 0; i < SW_ARRAY_LEN(logged_parameters); i++)
        add_parameter(query, req, logged_parameters[i], AUDIT_TEXT_MAX);
    add_parameter(query, req, "names", LIST_BYTES_MAX); /* the images of "save" */
    add_parameter(query, req, "with", LIST_BYTES_MAX);  /* the services of "service logs" */
    if (fnmatch("/plugins/*", http_path(req), 0) == 0)
        add_parameter(query, req, "remote",
                      AUDIT_TEXT_MAX); /* an image reference, unlike that of a build */
    if (fnmatch("/stacks/*", http_path(req), 0) == 0) {
        const char *name = http_path(req) + strlen("/stacks/");
        SW_CLEANUP(sw_free_ptr) char *stack = sw_asprintf("%.*s", (int)strcspn(name, "/"), name);

        audit_record_set(record, "Name", stack);
    }
    if (json_object_size(query) > 0)
        (void)json_object_set(record, "Query", query);
    return record;
}

void audit_record_add_response(json_t *record, const struct http_answer_head *head)
{
    static const char *const members[] = { "Id", "ID", "Name" }; /* a volume has only a name */
    json_auto_t *created = head->status == 201 && head->len > 0 && head->len <= CREATED_BYTES_MAX
                               ? json_loadb(head->body, head->len, 0, NULL)
                               : NULL;
    const char *id = NULL;

    (void)json_object_set_new(record, "Status", json_integer(head->status));
    for (size_t i = 0; id == NULL && i < SW_ARRAY_LEN(members); i++)
        id = json_string_value(json_object_get(created, members[i]));
    audit_record_set(record, "ID", id);
    audit_record_set(record, "Name", http_object_name(head));
}
