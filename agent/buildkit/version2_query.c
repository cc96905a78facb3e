/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/buildkit/version2_query.h"

#include <errno.h>
#include <jansson.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/http/http.h"
#include "proto/pb.h"

static int add(Buildkit__SolveRequest *m, const char *prefix, const char *key, const char *value)
{
    SW_CLEANUP(pb_free_ptr) Buildkit__Pair *pair = pb_new(&buildkit__pair__descriptor);
    SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("%s%s", prefix, key);

    if (pair == NULL || name == NULL || pb_set_string(&pair->key, name) < 0 ||
        pb_set_string(&pair->value, value) < 0 ||
        pb_add(&m->n_frontend_attrs, &m->frontend_attrs, pair) < 0)
        return -ENOMEM;
    pair = NULL;
    return 0;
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
        if (r == 0 && json_is_string(value) && add(m, prefix, key, json_string_value(value)) < 0)
            r = sw_err_set(err, -ENOMEM, "parse the build options");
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
    { "ulimits", "ulimit", "null" },
    { "squash", "squash", "0" },
    { "remote", "context", "client-session" },
};

static int add_direct(Buildkit__SolveRequest *m, const struct http_request *req)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(direct); i++) {
        const char *value = http_query(req, direct[i].parameter);

        if (value != NULL && *value != '\0' && strcmp(value, direct[i].unset) != 0 &&
            add(m, "", direct[i].attribute, value) < 0)
            return -ENOMEM;
    }
    if (http_query_bool(req, "nocache", false) && add(m, "", "no-cache", "") < 0)
        return -ENOMEM;
    return http_query_bool(req, "pull", false) ? add(m, "", "image-resolve-mode", "pull") : 0;
}

/* "a:1.2.3.4" -> "a=1.2.3.4,..." */
static int add_hosts(Buildkit__SolveRequest *m, const struct http_request *req)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf all = SW_BUF_INIT;
    const char *host;

    for (size_t i = 0; (host = http_query_nth(req, "extrahosts", i)) != NULL; i++) {
        size_t n = strcspn(host, ":");

        sw_buf_printf(&all, "%s%.*s%s%s", i > 0 ? "," : "", (int)n, host,
                      host[n] != '\0' ? "=" : "", host[n] != '\0' ? host + n + 1 : "");
    }
    return all.len > 0 || sw_buf_failed(&all) ? add(m, "", "add-hosts", sw_buf_str(&all)) : 0;
}

static int set_output(Buildkit__SolveRequest *m, const struct http_request *req, struct sw_err *err)
{
    const char *text = http_query(req, "outputs");
    json_t *list = text != NULL && *text != '\0' ? json_loads(text, 0, NULL) : NULL;
    const char *type = json_string_value(json_object_get(json_array_get(list, 0), "Type"));
    SW_CLEANUP(sw_buf_fini) struct sw_buf names = SW_BUF_INIT;
    Buildkit__Pair *pair = NULL;
    const char *name;
    int r = 0;

    if (json_array_size(list) > 1)
        r = sw_err_set(err, SW_E_UNSUPPORTED,
                       "more than one output of a build is not supported by swarmd");
    else if (pb_set_string(&m->exporter, type != NULL ? type : "moby") < 0)
        r = sw_err_set(err, -ENOMEM, "parse the build options");
    json_decref(list);
    for (size_t i = 0; (name = http_query_nth(req, "t", i)) != NULL; i++)
        sw_buf_printf(&names, "%s%s", names.len > 0 ? "," : "", name);
    if (r < 0 || names.len == 0)
        return r;
    pair = pb_new(&buildkit__pair__descriptor);
    if (pair != NULL && pb_set_string(&pair->key, "name") == 0 &&
        pb_set_string(&pair->value, sw_buf_str(&names)) == 0 &&
        pb_add(&m->n_exporter_attrs, &m->exporter_attrs, pair) == 0)
        return 0;
    pb_free(pair);
    return sw_err_set(err, -ENOMEM, "parse the build options");
}

int version2_query(Buildkit__SolveRequest *m, const struct http_request *req, struct sw_err *err)
{
    const char *session = http_query(req, "session");
    int r = add_pairs(m, "build-arg:", http_query(req, "buildargs"), err);

    if (r == 0)
        r = add_pairs(m, "label:", http_query(req, "labels"), err);
    if (r == 0)
        r = set_output(m, req, err);
    if (r == 0 && (add_direct(m, req) < 0 || add_hosts(m, req) < 0 ||
                   pb_set_string(&m->frontend, "dockerfile.v0") < 0 ||
                   pb_set_string(&m->session, session != NULL ? session : "") < 0))
        r = sw_err_set(err, -ENOMEM, "parse the build options");
    return r;
}
