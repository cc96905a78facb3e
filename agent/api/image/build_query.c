/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/image/build_query.h"

#include <string.h>
#include <strings.h>

#include "agent/image/ref.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/http/http.h"

/* The value of a parameter, or NULL if it is absent or has one of the empty values. */
static const char *given(const struct http_request *req, const char *name)
{
    const char *value = http_query(req, name);

    return value != NULL && *value != '\0' && strcmp(value, "null") != 0 && strcmp(value, "[]") != 0
               ? value
               : NULL;
}

int build_query_check(const struct http_request *req, struct sw_err *err)
{
    const char *version = given(req, "version");
    const char *isolation = given(req, "isolation");

    if (version != NULL && strcmp(version, "1") != 0 && strcmp(version, "2") != 0)
        return sw_err_set(err, SW_E_INVALID, "invalid version \"%.40s\"", version);
    if (isolation != NULL && strcasecmp(isolation, "default") != 0)
        return sw_err_set(err, SW_E_INVALID, "unsupported isolation: \"%.40s\"", isolation);
    if (given(req, "securityopt") != NULL)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "securityopt of a build is not supported by swarmd");
    return 0;
}

/* Parses {"NAME":"value"}. Entries with a null value are skipped. */
static int read_pairs(const struct http_request *req, const char *name, struct sw_strs *out,
                      struct sw_err *err)
{
    const char *text = http_query(req, name);
    json_t *o =
        text != NULL && *text != '\0' ? json_loads(text, JSON_DECODE_ANY, NULL) : json_null();
    const char *key;
    json_t *value;

    if (o == NULL || (!json_is_object(o) && !json_is_null(o))) {
        json_decref(o);
        return sw_err_set(err, SW_E_INVALID, "%s: must be a JSON object with string values", name);
    }
    json_object_foreach(o, key, value)
    {
        if (json_is_string(value))
            sw_strs_take(out, sw_asprintf("%s=%s", key, json_string_value(value)));
    }
    json_decref(o);
    return 0;
}

static int read_tags(const struct http_request *req, struct image_ref *tags, size_t *n,
                     struct sw_err *err)
{
    const char *name;

    for (size_t i = 0; (name = http_query_nth(req, "t", i)) != NULL; i++) {
        if (*name == '\0')
            continue;
        if (*n == BUILD_QUERY_TAGS_MAX)
            return sw_err_set(err, SW_E_INVALID, "more than %d tags", BUILD_QUERY_TAGS_MAX);
        if (image_ref_parse(&tags[*n], name, err) < 0)
            return err->code;
        image_ref_default_tag(&tags[(*n)++]);
    }
    return 0;
}

static int read_cache_from(const struct http_request *req, struct sw_strs *out, struct sw_err *err)
{
    const char *text = given(req, "cachefrom");
    json_auto_t *list = text != NULL ? json_loads(text, 0, NULL) : NULL;
    bool good = text == NULL || json_is_array(list);

    for (size_t i = 0; good && i < json_array_size(list); i++) {
        good = json_is_string(json_array_get(list, i));
        if (good)
            sw_strs_add(out, json_string_value(json_array_get(list, i)));
    }
    if (!good)
        return sw_err_set(err, SW_E_INVALID, "cachefrom: must be a JSON array of strings");
    return 0;
}

/* ---- the HostConfig of RUN ------------------------------------------------------------------- */

enum kind { NUMBER, TEXT, JSON, REPEATED };

static const struct {
    const char *parameter;
    const char *member;
    enum kind kind;
} host_members[] = {
    { "memory", "Memory", NUMBER },           { "memswap", "MemorySwap", NUMBER },
    { "shmsize", "ShmSize", NUMBER },         { "cpushares", "CpuShares", NUMBER },
    { "cpuperiod", "CpuPeriod", NUMBER },     { "cpuquota", "CpuQuota", NUMBER },
    { "cpusetcpus", "CpusetCpus", TEXT },     { "cpusetmems", "CpusetMems", TEXT },
    { "cgroupparent", "CgroupParent", TEXT }, { "networkmode", "NetworkMode", TEXT },
    { "ulimits", "Ulimits", JSON },           { "extrahosts", "ExtraHosts", REPEATED },
};

/* Return: a new reference; NULL if the parameter is malformed. */
static json_t *value_of(const struct http_request *req, const char *name, enum kind kind)
{
    struct sw_err ignored;
    const char *text;
    json_t *list;
    int64_t n;

    if (kind == NUMBER)
        return http_query_int(req, name, 0, &n, &ignored) == 0 ? json_integer(n) : NULL;
    if (kind != REPEATED)
        return kind == TEXT ? json_string(http_query(req, name))
                            : json_loads(http_query(req, name), 0, NULL);
    list = json_array();
    for (size_t i = 0; (text = http_query_nth(req, name, i)) != NULL; i++) {
        if (json_array_append_new(list, json_string(text)) < 0) {
            json_decref(list);
            return NULL;
        }
    }
    return list;
}

static int read_host_config(const struct http_request *req, json_t *out, struct sw_err *err)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(host_members); i++) {
        const char *name = host_members[i].parameter;
        json_t *value;

        if (given(req, name) == NULL)
            continue;
        value = value_of(req, name, host_members[i].kind);
        if (value == NULL)
            return sw_err_set(err, SW_E_INVALID, "invalid value for %s", name);
        (void)json_object_set_new(out, host_members[i].member, value);
    }
    return 0;
}

static enum build_keep read_keep(const struct http_request *req)
{
    if (http_query_bool(req, "forcerm", false))
        return BUILD_KEEP_NONE;
    return given(req, "rm") == NULL || http_query_bool(req, "rm", true) ? BUILD_KEEP_FAILED
                                                                        : BUILD_KEEP_ALL;
}

int build_query_read(const struct http_request *req, struct build_options *out,
                     struct image_ref *tags, struct sw_err *err)
{
    out->dockerfile = http_query(req, "dockerfile");
    out->remote = http_query(req, "remote");
    out->target = http_query(req, "target");
    out->platform = http_query(req, "platform");
    out->squash = http_query_bool(req, "squash", false);
    out->no_cache = http_query_bool(req, "nocache", false);
    out->pull = http_query_bool(req, "pull", false);
    out->keep = read_keep(req);
    out->serial = true;
    out->drop_ignored = true;
    /* Our own parameter: "swarm build" asks for the image that a current "docker build" makes. */
    out->classic = !http_query_bool(req, "buildkitrules", false);
    out->image_per_step = out->classic && !http_query_bool(req, "q", false);
    out->tags = tags;
    out->host_config = json_object();
    if (given(req, "outputs") != NULL)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "outputs of a classic build is not supported by swarmd: use version=2");
    if (read_host_config(req, out->host_config, err) < 0 ||
        read_pairs(req, "buildargs", &out->args, err) < 0 ||
        read_pairs(req, "labels", &out->labels, err) < 0 ||
        read_cache_from(req, &out->cache_from, err) < 0)
        return err->code;
    return read_tags(req, tags, &out->n_tags, err);
}
