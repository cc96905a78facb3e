/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/build/buildkit/version2_query.h"

#include <errno.h>
#include <jansson.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/http/http.h"
#include "common/json/member.h"
#include "proto/pb.h"

static void add_to(size_t *n, Buildkit__Pair ***list, const char *key, const char *value)
{
    Buildkit__Pair *pair = pb_new(&buildkit__pair__descriptor);

    pb_set_string(&pair->key, key);
    pb_set_string(&pair->value, value);
    pb_add(n, list, pair);
}

static void add(Buildkit__SolveRequest *m, const char *prefix, const char *key, const char *value)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("%s%s", prefix, key);

    add_to(&m->n_frontend_attrs, &m->frontend_attrs, name, value);
}

/* The text comes from the query string, so it is short. */
static const char *text_of(const struct sw_buf *b)
{
    if (sw_buf_failed(b))
        sw_out_of_memory();
    return sw_buf_str(b);
}

/* Parses the parameter @name as a JSON array. @out is a new reference, or NULL if it is unset. */
static int read_list(const struct http_request *req, const char *name, json_t **out,
                     struct sw_err *err)
{
    const char *text = http_query(req, name);

    if (text == NULL || *text == '\0' || strcmp(text, "null") == 0)
        return 0;
    *out = json_loads(text, 0, NULL);
    return json_is_array(*out) ? 0
                               : sw_err_set(err, SW_E_INVALID, "%s: must be a JSON array", name);
}

/* Adds the members of {"NAME":"value"}. A null member has no value on the client and is skipped. */
static int add_pairs(Buildkit__SolveRequest *m, const char *prefix, const char *text,
                     struct sw_err *err)
{
    json_t *o = text != NULL && *text != '\0' ? json_loads(text, 0, NULL) : json_object();
    const char *key;
    json_t *value;
    int r = json_is_object(o) || (text != NULL && strcmp(text, "null") == 0)
                ? 0
                : sw_err_set(err, SW_E_INVALID, "not a JSON object of strings: %.100s", text);

    json_object_foreach(o, key, value)
    {
        if (r == 0 && json_is_string(value))
            add(m, prefix, key, json_string_value(value));
    }
    json_decref(o);
    return r;
}

/* Parameters that map directly to one attribute. @unset is the value that clients send when the
 * option was not given. */
static const struct {
    const char *parameter;
    const char *attribute;
    const char *unset;
} direct[] = {
    { "dockerfile", "filename", "" },
    { "target", "target", "" },
    { "platform", "platform", "" },
    { "networkmode", "force-network-mode", "default" },
    { "memory", "memory", "0" },
    { "shmsize", "shm-size", "0" },
    { "memswap", "memswap", "0" },
    { "cpushares", "cpushares", "0" },
    { "cpuperiod", "cpuperiod", "0" },
    { "cpuquota", "cpuquota", "0" },
    { "cpusetcpus", "cpusetcpus", "" },
    { "cpusetmems", "cpusetmems", "" },
    { "cgroupparent", "cgroup-parent", "" },
    { "remote", "context", "client-session" },
};

bool version2_has_context(const struct http_request *req)
{
    const char *remote = http_query(req, "remote");

    return (remote == NULL || *remote == '\0') && http_body_length(req) != 0;
}

static void add_direct(Buildkit__SolveRequest *m, const struct http_request *req)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(direct); i++) {
        const char *value = http_query(req, direct[i].parameter);

        if (value != NULL && *value != '\0' && strcmp(value, direct[i].unset) != 0)
            add(m, "", direct[i].attribute, value);
    }
    if (http_query_bool(req, "nocache", false))
        add(m, "", "no-cache", "");
    if (http_query_bool(req, "squash", false))
        add(m, "", "squash", "true");
    if (version2_has_context(req))
        add(m, "", "context", "upload-request");
    if (http_query_bool(req, "pull", false))
        add(m, "", "image-resolve-mode", "pull");
}

/* "a:1.2.3.4" -> "a=1.2.3.4,..." */
static void add_hosts(Buildkit__SolveRequest *m, const struct http_request *req)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf all = SW_BUF_INIT;
    const char *host;

    for (size_t i = 0; (host = http_query_nth(req, "extrahosts", i)) != NULL; i++) {
        size_t n = strcspn(host, ":");

        sw_buf_printf(&all, "%s%.*s%s%s", i > 0 ? "," : "", (int)n, host,
                      host[n] != '\0' ? "=" : "", host[n] != '\0' ? host + n + 1 : "");
    }
    if (*text_of(&all) != '\0')
        add(m, "", "add-hosts", text_of(&all));
}

/* [{"Name":"nofile","Soft":1,"Hard":2}] -> "nofile=1:2,..." */
static int add_ulimits(Buildkit__SolveRequest *m, const struct http_request *req,
                       struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf all = SW_BUF_INIT;
    json_auto_t *list = NULL;

    if (read_list(req, "ulimits", &list, err) < 0)
        return err->code;
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *one = json_array_get(list, i);
        const char *name = docker_json_str(one, "Name");

        sw_buf_printf(&all, "%s%s=%lld:%lld", i > 0 ? "," : "", name != NULL ? name : "",
                      (long long)docker_json_int(one, "Soft", 0),
                      (long long)docker_json_int(one, "Hard", 0));
    }
    if (*text_of(&all) != '\0')
        add(m, "", "ulimit", text_of(&all));
    return 0;
}

static int add_cache_from(Buildkit__SolveRequest *m, const struct http_request *req,
                          struct sw_err *err)
{
    json_auto_t *list = NULL;

    if (read_list(req, "cachefrom", &list, err) < 0)
        return err->code;
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *name = json_string_value(json_array_get(list, i));

        if (name == NULL)
            return sw_err_set(err, SW_E_INVALID, "cachefrom: must be an array of strings");
        add(m, "", "cache-from", name);
    }
    return 0;
}

static int add_output_attrs(Buildkit__SolveRequest *m, json_t *attrs, struct sw_err *err)
{
    const char *key;
    json_t *value;

    json_object_foreach(attrs, key, value)
    {
        const char *text = json_is_string(value) ? json_string_value(value) : "";

        /* Unlike buildx, these clients do not push the image themselves. */
        if (strcmp(key, "push") == 0 && strcmp(text, "false") != 0)
            return sw_err_set(err, SW_E_UNSUPPORTED,
                              "push for the image of a build is not supported by swarmd");
        add_to(&m->n_exporter_attrs, &m->exporter_attrs, key, text);
    }
    return 0;
}

static int set_output(Buildkit__SolveRequest *m, const struct http_request *req, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf names = SW_BUF_INIT;
    json_auto_t *list = NULL;
    const char *type;
    const char *name;

    if (read_list(req, "outputs", &list, err) < 0)
        return err->code;
    if (json_array_size(list) > 1)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "more than one output of a build is not supported by swarmd");
    type = docker_json_str(json_array_get(list, 0), "Type");
    type = type != NULL ? type : "moby";
    pb_set_string(&m->exporter, strcmp(type, "cacheonly") != 0 ? type : "");
    for (size_t i = 0; (name = http_query_nth(req, "t", i)) != NULL; i++)
        sw_buf_printf(&names, "%s%s", names.len > 0 ? "," : "", name);
    /* The first "name" counts, so the tags override one among the attributes. */
    if (*text_of(&names) != '\0')
        add_to(&m->n_exporter_attrs, &m->exporter_attrs, "name", text_of(&names));
    return add_output_attrs(m, docker_json_get(json_array_get(list, 0), "Attrs"), err);
}

int version2_query(Buildkit__SolveRequest *m, const struct http_request *req, struct sw_err *err)
{
    const char *session = http_query(req, "session");

    if (add_pairs(m, "build-arg:", http_query(req, "buildargs"), err) < 0 ||
        add_pairs(m, "label:", http_query(req, "labels"), err) < 0 || set_output(m, req, err) < 0 ||
        add_ulimits(m, req, err) < 0 || add_cache_from(m, req, err) < 0)
        return err->code;
    add_direct(m, req);
    add_hosts(m, req);
    pb_set_string(&m->frontend, "dockerfile.v0");
    pb_set_string(&m->session, session != NULL ? session : "");
    return 0;
}
