/* SPDX-License-Identifier: Apache-2.0
 *
 * Source: moby/buildkit frontend/dockerui/{config,attr,context}.go, docker/buildx build/opt.go. */
#include "agent/build/buildkit/options.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "agent/image/ref.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/text.h"

#define TAGS_MAX 64

static int refuse(const char *what, struct sw_err *err)
{
    return sw_err_set(err, SW_E_UNSUPPORTED, "%s of a build is not supported by swarmd", what);
}

/* Returns the rest of @s after @prefix, or NULL if @s does not start with it. */
static const char *after_prefix(const char *s, const char *prefix)
{
    size_t n = strlen(prefix);

    return strncmp(s, prefix, n) == 0 ? s + n : NULL;
}

static const char *options_attr(Buildkit__Pair *const *attrs, size_t n, const char *key)
{
    for (size_t i = 0; i < n; i++)
        if (strcmp(attrs[i]->key, key) == 0)
            return attrs[i]->value;
    return NULL;
}

/* Yields the next item of the comma-separated list at @next. Returns false at the end. */
static bool next_of(const char **next, const char **part, size_t *len)
{
    if (*next == NULL || **next == '\0')
        return false;
    *part = *next;
    *len = strcspn(*next, ",");
    *next += *len + ((*next)[*len] == ',' ? 1 : 0);
    return true;
}

/* ---- attributes with a fixed name ------------------------------------------------------------ */

/* Sets a member of the HostConfig of RUN. @value is owned; NULL means that its text is not UTF-8. */
static int set_host(struct options *o, const char *member, json_t *value, struct sw_err *err)
{
    if (o->build.host_config == NULL)
        o->build.host_config = json_object();
    return json_object_set_new(o->build.host_config, member, value) < 0
               ? sw_err_set(err, SW_E_INVALID, "%s of a build is not valid UTF-8", member)
               : 0;
}

static int read_network(struct options *o, const char *value, struct sw_err *err)
{
    if (strcmp(value, "none") == 0 || strcmp(value, "host") == 0)
        return set_host(o, "NetworkMode", json_string(value), err);
    if (*value != '\0' && strcmp(value, "sandbox") != 0 && strcmp(value, "default") != 0)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "network mode \"%.100s\" not supported by buildkit", value);
    return 0;
}

/* "name=address,name=address" */
static int read_hosts(struct options *o, const char *value, struct sw_err *err)
{
    static const char gateway[] = OPTIONS_HOST_GATEWAY;
    json_auto_t *hosts = json_array();
    const char *pair = NULL;
    size_t len = 0;

    while (next_of(&value, &pair, &len)) {
        const char *equals = memchr(pair, '=', len);
        int name = equals != NULL ? (int)(equals - pair) : 0;
        int address = (int)len - name - 1;
        json_t *host;

        if (name == 0)
            return sw_err_set(err, SW_E_INVALID, "invalid key-value pair %.*s", (int)len, pair);
        if (address == (int)strlen(gateway) && strncmp(equals + 1, gateway, strlen(gateway)) == 0)
            host = json_sprintf("%.*s:host-gateway", name, pair);
        else
            host = json_sprintf("%.*s:%.*s", name, pair, address, equals + 1);
        if (json_array_append_new(hosts, host) < 0)
            return sw_err_set(err, SW_E_INVALID, "invalid add-hosts");
    }
    return set_host(o, "ExtraHosts", json_incref(hosts), err);
}

/* Reads the number after the separator at *@at. A missing number is 0, and one that is too large,
 * such as RLIM_INFINITY, saturates. */
static int64_t next_ulimit(const char **at)
{
    int64_t n = 0;

    (*at)++;
    if (sw_int_scan(at, 10, &n) == -ERANGE) {
        *at += strcspn(*at, "0123456789");
        n = (*at)[-1] == '-' ? INT64_MIN : INT64_MAX;
        *at += strspn(*at, "0123456789");
    }
    return n;
}

/* "nofile=1024:2048,nproc=100" */
static int read_ulimits(struct options *o, const char *value, struct sw_err *err)
{
    json_auto_t *all = json_array();
    const char *one = NULL;
    size_t len = 0;

    while (next_of(&value, &one, &len)) {
        const char *equals = memchr(one, '=', len);
        const char *end = equals;
        const json_int_t soft = equals != NULL ? next_ulimit(&end) : 0;
        const json_int_t hard = end != NULL && *end == ':' ? next_ulimit(&end) : soft;

        if (equals == NULL || end != one + len || end[-1] < '0' || end[-1] > '9' ||
            json_array_append_new(all,
                                  json_pack("{s:s%, s:I, s:I}", "Name", one, (size_t)(equals - one),
                                            "Soft", soft, "Hard", hard)) < 0)
            return sw_err_set(err, SW_E_INVALID, "invalid ulimit argument: %.*s", (int)len, one);
    }
    return set_host(o, "Ulimits", json_incref(all), err);
}

/* Attributes that are one member of HostConfig, which is validated when the build starts. */
static const struct {
    const char *name;
    const char *member;
    bool number;
} limits[] = {
    { "memory", "Memory", true },
    { "memswap", "MemorySwap", true },
    { "shm-size", "ShmSize", true },
    { "cpushares", "CpuShares", true },
    { "cpuperiod", "CpuPeriod", true },
    { "cpuquota", "CpuQuota", true },
    { "cpusetcpus", "CpusetCpus", false },
    { "cpusetmems", "CpusetMems", false },
    { "cgroup-parent", "CgroupParent", false },
};

/* Return: 0; SW_E_INVALID; 1 if @key is not one of them. */
static int read_limit(struct options *o, const char *key, const char *value, struct sw_err *err)
{
    int64_t n = 0;
    size_t i = 0;

    while (i < SW_ARRAY_LEN(limits) && strcmp(limits[i].name, key) != 0)
        i++;
    if (i == SW_ARRAY_LEN(limits))
        return 1;
    if (!limits[i].number)
        return set_host(o, limits[i].member, json_string(value), err);
    if (*value != '\0' && sw_int_parse(value, INT64_MIN, INT64_MAX, &n) < 0)
        return sw_err_set(err, SW_E_INVALID, "%s of a build: %.100s is not a number", key, value);
    return set_host(o, limits[i].member, json_integer(n), err);
}

static bool is_true(const char *value)
{
    return sw_bool_or(value, SW_BOOL_WORDS, false) || strcmp(value, "1") == 0;
}

static void add_once(struct sw_strs *list, char *item) /* @item is owned */
{
    if (sw_strs_has(list, item))
        sw_free(item);
    else
        sw_strs_take(list, item);
}

/* Clients send each source in up to three forms. BuildKit does not fail for a source either. */
static void add_cache_source(struct options *o, const char *type, const char *ref)
{
    if (type != NULL && strcmp(type, "registry") == 0 && ref != NULL)
        add_once(&o->build.cache_from, sw_strdup(ref));
    else
        add_once(&o->warnings,
                 sw_asprintf("--cache-from type=%.40s is not supported by swarmd and is not used",
                             type != NULL ? type : ""));
}

/* [{"Type":"registry","Attrs":{"ref":"app:1"}}] */
static int read_cache_imports(struct options *o, const char *value, struct sw_err *err)
{
    json_auto_t *list = *value != '\0' ? json_loads(value, JSON_DECODE_ANY, NULL) : json_null();

    if (!json_is_array(list) && !json_is_null(list))
        return sw_err_set(err, SW_E_INVALID, "cache-imports of a build must be a JSON array");
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *one = json_array_get(list, i);

        add_cache_source(o, json_string_value(json_object_get(one, "Type")),
                         json_string_value(json_object_get(json_object_get(one, "Attrs"), "ref")));
    }
    return 0;
}

/* Attributes that take any value. Return: false if @key is not one of them. */
static bool read_plain(struct options *o, const char *key, const char *value)
{
    const char *item = NULL;
    size_t len = 0;

    if (strcmp(key, "filename") == 0) {
        o->filename = *value != '\0' ? value : "Dockerfile";
    } else if (strcmp(key, "target") == 0) {
        o->build.target = *value != '\0' ? value : NULL;
    } else if (strcmp(key, "hostname") == 0) {
        o->build.hostname = value;
    } else if (strcmp(key, "squash") == 0) { /* not of BuildKit, but of POST /build?version=2 */
        o->build.squash = is_true(value);
    } else if (strcmp(key, "no-cache") == 0) {
        o->build.no_cache = *value == '\0';
        while (next_of(&value, &item, &len))
            sw_strs_add_n(&o->build.no_cache_stages, item, len);
    } else if (strcmp(key, "cache-from") == 0) {
        while (next_of(&value, &item, &len))
            add_once(&o->build.cache_from, sw_strndup(item, len));
    } else if (strcmp(key, "context") == 0) {
        o->streamed = strcmp(value, "upload-request") == 0;
        if (sw_text_starts(value, "http://buildkit-session/"))
            o->archive = value;
        else if (!o->streamed)
            o->build.remote = *value != '\0' ? value : NULL;
    } else if (strcmp(key, "contextkey") == 0) {
        o->context = value;
    } else if (strcmp(key, "dockerfilekey") == 0) {
        o->dockerfile = value;
        o->has_dockerfile = true;
    } else { /* these do not affect the result */
        return strcmp(key, "frontend.caps") == 0 || strcmp(key, "source") == 0 ||
               strcmp(key, "cmdline") == 0;
    }
    return true;
}

/* Return: 0; SW_E_*; 1 if @key is not known. */
static int read_checked(struct options *o, const char *key, const char *value, struct sw_err *err)
{
    if (strcmp(key, "platform") == 0) {
        o->build.platform = value;
        return strchr(value, ',') != NULL ? refuse("more than one platform", err) : 0;
    }
    if (strcmp(key, "image-resolve-mode") == 0) {
        o->build.pull = strcmp(value, "pull") == 0;
        return o->build.pull || *value == '\0' || strcmp(value, "local") == 0 ||
                       strcmp(value, "default") == 0
                   ? 0
                   : sw_err_set(err, SW_E_INVALID, "invalid image-resolve-mode: %s", value);
    }
    if (strcmp(key, "force-network-mode") == 0)
        return read_network(o, value, err);
    if (strcmp(key, "add-hosts") == 0)
        return read_hosts(o, value, err);
    if (strcmp(key, "ulimit") == 0)
        return read_ulimits(o, value, err);
    if (strcmp(key, "cache-imports") == 0)
        return read_cache_imports(o, value, err);
    if (strcmp(key, "multi-platform") == 0)
        return is_true(value) ? refuse(key, err) : 0;
    if (strcmp(key, "contextsubdir") == 0)
        return refuse(key, err);
    if (strcmp(key, "requestid") != 0)
        return read_limit(o, key, value, err);
    /* docker build --check and --call. Clients match the text "unsupported request". */
    return *value == '\0' ? 0
                          : sw_err_set(err, SW_E_UNSUPPORTED,
                                       "unsupported request %s: checking a Dockerfile without "
                                       "building it is not supported by swarmd",
                                       value);
}

/* ---- attributes with a prefix, such as "build-arg:NAME" -------------------------------------- */

static int read_named_context(struct options *o, const char *name, const char *value,
                              struct sw_err *err)
{
    const char *image = after_prefix(value, "docker-image://");
    const char *folder = after_prefix(value, "local:");

    if (image == NULL && folder == NULL)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "the context %s of a build as %s is not supported by swarmd", name,
                          value);
    sw_strs_take(&o->build.contexts, sw_asprintf("%s=%s", name, image != NULL ? image : ""));
    if (folder != NULL)
        sw_strs_take(&o->folders, sw_asprintf("%s=%s", name, folder));
    return 0;
}

/* Return: 0; SW_E_*; 1 if @key has no known prefix. */
static int read_prefixed(struct options *o, const char *key, const char *value, struct sw_err *err)
{
    static const char *const informational[] = { "vcs:", "sharedkey:", "input-metadata:" };
    const char *name = after_prefix(key, "build-arg:");

    if (name != NULL) {
        sw_strs_take(&o->build.args, sw_asprintf("%s=%s", name, value));
        return 0;
    }
    name = after_prefix(key, "label:");
    if (name != NULL) {
        sw_strs_take(&o->build.labels, sw_asprintf("%s=%s", name, value));
        return 0;
    }
    name = after_prefix(key, "context:");
    if (name != NULL)
        return read_named_context(o, name, value, err);
    name = after_prefix(key, "local-sessionid:");
    if (name != NULL) {
        sw_strs_take(&o->sessions, sw_asprintf("%s=%s", name, value));
        return 0;
    }
    name = after_prefix(key, "attest:");
    if (name != NULL)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "attestations (%s) of a build are not supported by swarmd", name);
    for (size_t i = 0; i < SW_ARRAY_LEN(informational); i++)
        if (after_prefix(key, informational[i]) != NULL)
            return 0;
    return 1;
}

static void warn_unknown(struct options *o, const char *key)
{
    sw_strs_take(&o->warnings,
                 sw_asprintf("build option %.200s is not known to swarmd and is ignored", key));
}

static int read_one(struct options *o, const Buildkit__Pair *attr, struct sw_err *err)
{
    int r =
        read_plain(o, attr->key, attr->value) ? 0 : read_prefixed(o, attr->key, attr->value, err);

    if (r == 1)
        r = read_checked(o, attr->key, attr->value, err);
    if (r == 1)
        warn_unknown(o, attr->key);
    return r == 1 ? 0 : r;
}

/* "# syntax=docker/dockerfile:1", or the same in BUILDKIT_SYNTAX, selects the built-in frontend. */
static bool is_builtin_frontend(const char *frontend, const char *source)
{
    struct image_ref ref;
    struct sw_err ignored;

    if (strcmp(frontend, "dockerfile.v0") == 0)
        return true;
    return strcmp(frontend, "gateway.v0") == 0 && source != NULL &&
           image_ref_parse(&ref, source, &ignored) == 0 &&
           (strcmp(ref.name, "docker.io/docker/dockerfile") == 0 ||
            strcmp(ref.name, "docker.io/docker/dockerfile-upstream") == 0);
}

int options_read(struct options *out, const char *frontend, Buildkit__Pair *const *attrs, size_t n,
                 struct sw_err *err)
{
    const char *source = options_attr(attrs, n, "source");
    int r = 0;

    out->filename = "Dockerfile";
    out->dockerfile = "dockerfile";
    out->context = "context";
    if (!is_builtin_frontend(frontend, source))
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "building with the frontend %s is not supported by swarmd",
                          source != NULL ? source : frontend);
    for (size_t i = 0; r == 0 && i < n; i++)
        r = read_one(out, attrs[i], err);
    return r;
}

/* ---- exporters ------------------------------------------------------------------------------- */

static int read_names(struct options *o, const char *names, struct sw_err *err)
{
    const char *name = NULL;
    size_t len = 0;

    o->tags = sw_calloc(TAGS_MAX, sizeof(*o->tags));
    o->build.tags = o->tags;
    while (next_of(&names, &name, &len)) {
        SW_CLEANUP(sw_free_ptr) char *copy = sw_asprintf("%.*s", (int)len, name);

        if (o->build.n_tags == TAGS_MAX)
            return sw_err_set(err, SW_E_INVALID, "more than %d tags", TAGS_MAX);
        if (image_ref_parse(&o->tags[o->build.n_tags], copy, err) < 0)
            return err->code;
        image_ref_default_tag(&o->tags[o->build.n_tags++]);
    }
    return 0;
}

/* "push" needs no action here: the client pushes afterwards with POST /images/{name}/push. */
static int read_image(struct options *o, Buildkit__Pair *const *attrs, size_t n, struct sw_err *err)
{
    static const char *const fine[] = { "name",
                                        "push",
                                        "unpack",
                                        "store",
                                        "buildinfo-attrs",
                                        "prefer-image-digest",
                                        "oci-artifact",
                                        "load",
                                        "source-date-epoch",
                                        "rewrite-timestamp" };
    const char *rewrite = options_attr(attrs, n, "rewrite-timestamp");

    for (size_t i = 0; i < n; i++) {
        bool is_fine = false;

        for (size_t k = 0; k < SW_ARRAY_LEN(fine); k++)
            is_fine = is_fine || strcmp(attrs[i]->key, fine[k]) == 0;
        if (!is_fine)
            return sw_err_set(err, SW_E_UNSUPPORTED,
                              "%s for the image of a build is not supported by swarmd",
                              attrs[i]->key);
    }
    o->build.rewrite_timestamps = rewrite != NULL && is_true(rewrite);
    return read_names(o, options_attr(attrs, n, "name"), err);
}

static int read_files(struct options *o, enum options_output output, Buildkit__Pair *const *attrs,
                      size_t n, struct sw_err *err)
{
    o->output = output;
    o->build.rewrite_timestamps = true; /* these exporters always apply SOURCE_DATE_EPOCH */
    for (size_t i = 0; i < n; i++) {
        const char *key = attrs[i]->key;

        if (strcmp(key, "platform-split") == 0) {
            if (is_true(attrs[i]->value))
                return refuse(key, err);
        } else if (strcmp(key, "dest") != 0 && strcmp(key, "source-date-epoch") != 0) {
            warn_unknown(o, key);
        }
    }
    return 0;
}

static int read_cache(struct options *o, const Buildkit__CacheOptions *cache, struct sw_err *err)
{
    for (size_t i = 0; cache != NULL && i < cache->n_imports; i++) {
        const Buildkit__Exporter *from = cache->imports[i];

        add_cache_source(o, from->type, options_attr(from->attrs, from->n_attrs, "ref"));
    }
    for (size_t i = 0; cache != NULL && i < cache->n_exports; i++) {
        if (strcmp(cache->exports[i]->type, "inline") != 0)
            return sw_err_set(err, SW_E_UNSUPPORTED,
                              "--cache-to type=%.40s is not supported by swarmd",
                              cache->exports[i]->type);
        o->build.inline_cache = true;
    }
    return 0;
}

int options_read_output(struct options *out, const Buildkit__SolveRequest *req, struct sw_err *err)
{
    const char *type = req->exporter;
    Buildkit__Pair *const *attrs = req->exporter_attrs;
    size_t n = req->n_exporter_attrs;

    if (req->source_policy.len > 0)
        return refuse("a source policy", err);
    if (req->n_exporters > 1)
        return refuse("more than one output", err);
    if (req->n_exporters == 1) {
        type = req->exporters[0]->type;
        attrs = req->exporters[0]->attrs;
        n = req->exporters[0]->n_attrs;
    }
    if (read_cache(out, req->cache, err) < 0)
        return err->code;
    out->build.epoch = options_attr(attrs, n, "source-date-epoch");
    if (strcmp(type, "local") == 0)
        return read_files(out, OPTIONS_FOLDER, attrs, n, err);
    if (strcmp(type, "tar") == 0)
        return read_files(out, OPTIONS_TAR, attrs, n, err);
    if (strcmp(type, "moby") == 0 || strcmp(type, "image") == 0)
        return read_image(out, attrs, n, err);
    if (*type != '\0')
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "the output %s of a build is not supported by swarmd", type);
    out->output = OPTIONS_NOTHING;
    return 0;
}

/* Returns the value of the item "NAME=value" in @pairs, or NULL. */
static const char *value_of(const struct sw_strs *pairs, const char *name)
{
    size_t n = strlen(name);

    for (size_t i = 0; i < pairs->n; i++)
        if (strncmp(pairs->v[i], name, n) == 0 && pairs->v[i][n] == '=')
            return pairs->v[i] + n + 1;
    return NULL;
}

const char *options_session(const struct options *o, const char *folder)
{
    return value_of(&o->sessions, folder);
}

const char *options_folder(const struct options *o, const char *context)
{
    return value_of(&o->folders, context);
}

void options_fini(struct options *o)
{
    build_options_fini(&o->build);
    sw_strs_fini(&o->folders);
    sw_strs_fini(&o->sessions);
    sw_strs_fini(&o->warnings);
    sw_free(o->tags);
}
