/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/daemon/dockerd/settings.h"

#include <jansson.h>
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"

/* ---- value converters: each appends option values, or returns false for a wrong JSON type ---- */

static bool one(json_t *v, struct sw_strs *out)
{
    if (json_is_string(v))
        sw_strs_add(out, json_string_value(v));
    else if (json_is_integer(v))
        sw_strs_take(out, sw_asprintf("%lld", json_integer_value(v)));
    else if (json_is_boolean(v))
        sw_strs_add(out, json_is_true(v) ? "true" : "false");
    else
        return false;
    return true;
}

static bool list(json_t *v, struct sw_strs *out)
{
    for (size_t i = 0; i < json_array_size(v); i++)
        if (!one(json_array_get(v, i), out))
            return false;
    return json_is_array(v);
}

static bool pairs(json_t *v, struct sw_strs *out)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs values = { 0 };
    const char *name;
    json_t *value;

    json_object_foreach(v, name, value)
    {
        if (!one(value, &values))
            return false;
        sw_strs_take(out, sw_asprintf("%s=%s", name, values.v[values.n - 1]));
    }
    return json_is_object(v);
}

/* Looks up a member regardless of case, as Go's JSON decoder does: "Hard" or "hard". */
static json_t *member(json_t *object, const char *wanted)
{
    const char *name;
    json_t *value;

    json_object_foreach(object, name, value)
    {
        if (strcasecmp(name, wanted) == 0)
            return value;
    }
    return NULL;
}

static bool ulimits(json_t *v, struct sw_strs *out)
{
    const char *name;
    json_t *limit;

    json_object_foreach(v, name, limit)
    {
        const json_t *soft = member(limit, "soft");
        const json_t *hard = member(limit, "hard");

        if (!json_is_integer(soft) || !json_is_integer(hard))
            return false;
        sw_strs_take(out, sw_asprintf("%s=%lld:%lld", name, json_integer_value(soft),
                                      json_integer_value(hard)));
    }
    return json_is_object(v);
}

/* IPv6 pools are skipped, because IPv6 networks get a unique local prefix. */
static bool pools(json_t *v, struct sw_strs *out)
{
    for (size_t i = 0; i < json_array_size(v); i++) {
        const char *base = json_string_value(member(json_array_get(v, i), "base"));
        const json_t *size = member(json_array_get(v, i), "size");

        if (base == NULL || !json_is_integer(size))
            return false;
        if (strchr(base, ':') == NULL)
            sw_strs_take(out, sw_asprintf("base=%s,size=%lld", base, json_integer_value(size)));
    }
    return json_is_array(v);
}

/* Docker's default socket is skipped: the systemd unit links it to swarmd's socket when no dockerd
 * is using it. */
static bool hosts(json_t *v, struct sw_strs *out)
{
    for (size_t i = 0; i < json_array_size(v); i++) {
        const char *host = json_string_value(json_array_get(v, i));

        if (host == NULL)
            return false;
        if (strcmp(host, "fd://") != 0 && strcmp(host, "unix://") != 0 &&
            strcmp(host, "unix:///var/run/docker.sock") != 0 &&
            strcmp(host, "unix:///run/docker.sock") != 0)
            sw_strs_add(out, host);
    }
    return json_is_array(v);
}

static bool debug(json_t *v, struct sw_strs *out)
{
    if (json_is_true(v))
        sw_strs_add(out, "debug");
    return json_is_boolean(v);
}

static bool builder(json_t *v, struct sw_strs *out)
{
    return one(member(member(v, "gc"), "defaultKeepStorage"), out);
}

/* ---- keys ------------------------------------------------------------------------------------ */

static const struct key {
    const char *name;
    const char *option;
    bool (*form)(json_t *v, struct sw_strs *out);
    bool with_next; /* forms one setting together with the next row */
} keys[] = {
    { "bip", "bip", one, false },
    { "builder", "build-cache", builder, false },
    { "cdi-spec-dirs", "cdi-spec-dir", list, false },
    { "default-address-pools", "default-address-pool", pools, false },
    { "default-shm-size", "default-shm-size", one, false },
    { "default-ulimits", "default-ulimit", ulimits, false },
    { "dns", "dns", list, false },
    { "dns-opts", "dns-opt", list, false },
    { "dns-search", "dns-search", list, false },
    { "group", "socket-group", one, false },
    { "hosts", "host", hosts, true },
    { "tlsverify", "tlsverify", one, true },
    { "tlscacert", "tlscacert", one, true },
    { "tlscert", "tlscert", one, true },
    { "tlskey", "tlskey", one, false },
    { "init", "init", one, false },
    { "ip", "ip", one, false },
    { "ip-forward-no-drop", "ip-forward-no-drop", one, false },
    { "labels", "label", list, false },
    { "log-driver", "log-driver", one, true },
    { "log-opts", "log-opt", pairs, false },
    { "log-level", "log-level", one, true },
    { "debug", "log-level", debug, false },
    { "metrics-addr", "metrics-addr", one, false },
    { "mtu", "mtu", one, false },
    { "no-new-privileges", "no-new-privileges", one, false },
    { "node-generic-resources", "node-generic-resource", list, false },
    { "userns-remap", "userns-remap", one, false },
};

/* Keys that have no corresponding option. */
static const struct {
    const char *name;
    const char
        *builtin;    /* JSON of the value that matches swarmd's behavior; "*": any; NULL: none */
    const char *why; /* explanation for any other value */
} others[] = {
    { "registry-mirrors", "*", NULL }, /* swarm-registry reads these three on each pull */
    { "insecure-registries", "*", NULL },
    { "proxies", "*", NULL },
    { "cgroup-parent", NULL,
      "two daemons can't share cgroups; set swarmd's own option of that name" },
    { "data-root", NULL,
      "that directory remains Docker's; swarmd uses its state-dir, which 'swarm adopt' fills" },
    { "default-runtime", "\"runc\"", "swarmd has its own container runtime" },
    { "experimental", "false", "swarmd has no experimental features" },
    { "features", "{\"buildkit\":true}", "BuildKit is always on, and there are no other features" },
    { "icc", "true", "containers on the node's bridge can always reach each other" },
    { "ip-forward", "true", "swarmd always enables IP forwarding" },
    { "ip-masq", "true", "traffic from the node's bridge is always masqueraded" },
    { "iptables", "true", "swarmd always manages its own nftables tables" },
    { "ipv6", "false", "the node's bridge has no IPv6; create a network with --ipv6 instead" },
    { "live-restore", "true", "containers always keep running while swarmd restarts" },
    { "runtimes", NULL, "swarmd has its own container runtime" },
    { "selinux-enabled", "false", "containers get no SELinux labels" },
    { "storage-driver", "\"overlay2\"", "images are always on overlayfs" },
    { "tls", "false", "TLS requires client certificates: use tlsverify" },
    { "userland-proxy", "false", "ports are published by nftables" },
};

/* The example in Docker's documentation lists every key, most of them with an empty value. */
static bool is_empty(const json_t *v)
{
    return v == NULL || json_is_null(v) || (json_is_string(v) && json_string_length(v) == 0) ||
           (json_is_array(v) && json_array_size(v) == 0) ||
           (json_is_object(v) && json_object_size(v) == 0);
}

static bool is_json(const json_t *v, const char *text)
{
    json_auto_t *other = text != NULL ? json_loads(text, JSON_DECODE_ANY, NULL) : NULL;

    return text != NULL && (strcmp(text, "*") == 0 || json_equal(v, other));
}

/* Returns why swarmd cannot honor the key @name, or NULL if it can. */
static const char *why_not(const json_t *file, const char *name, const json_t *v)
{
    if (is_empty(v) ||
        (strcmp(name, "tls") == 0 && json_is_true(json_object_get(file, "tlsverify"))))
        return NULL;
    for (size_t i = 0; i < SW_ARRAY_LEN(keys); i++)
        if (strcmp(keys[i].name, name) == 0)
            return NULL;
    for (size_t i = 0; i < SW_ARRAY_LEN(others); i++)
        if (strcmp(others[i].name, name) == 0)
            return is_json(v, others[i].builtin) ? NULL : others[i].why;
    return "swarmd has no such setting";
}

static bool add_key(struct dockerd_setting *s, const struct key *k, json_t *v)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs values = { 0 };

    sw_strs_add(&s->touches, k->option);
    if (is_empty(v))
        return true;
    if (!k->form(v, &values))
        return false;
    if (s->key == NULL)
        s->key = k->name;
    for (size_t i = 0; i < values.n; i++) {
        sw_strs_add(&s->words, k->option);
        sw_strs_add(&s->words, values.v[i]);
    }
    return true;
}

/* @at is the index of the setting's first row in keys[], and is advanced past its last row. */
static void read_setting(const json_t *file, size_t *at, const struct dockerd_reader *to)
{
    struct dockerd_setting s = { 0 };
    const char *unread = NULL;
    const struct key *k;

    do {
        k = &keys[(*at)++];
        if (!add_key(&s, k, json_object_get(file, k->name)))
            unread = k->name;
    } while (k->with_next);
    if (unread != NULL)
        to->leave(to->arg, unread, "the value has an unexpected format");
    else if (s.words.n > 0 && !is_empty(json_object_get(file, "authorization-plugins")) &&
             (sw_strs_has(&s.touches, "host") || sw_strs_has(&s.touches, "socket-group")))
        to->leave(to->arg, s.key, "without authorization-plugins, it would give full access");
    else if (s.words.n > 0)
        to->take(to->arg, &s);
    sw_strs_fini(&s.touches);
    sw_strs_fini(&s.words);
}

int dockerd_settings_read(const char *text, const struct dockerd_reader *to, struct sw_err *err)
{
    json_auto_t *file = NULL;
    json_error_t at;
    const char *name;
    json_t *v;

    if (text[strspn(text, " \t\n")] == '\0')
        return 0;
    file = json_loads(text, 0, &at);
    if (file == NULL)
        return sw_err_set(err, SW_E_INVALID, "line %d: %s", at.line, at.text);
    if (!json_is_object(file))
        return sw_err_set(err, SW_E_INVALID, "line 1: '{' expected");
    for (size_t i = 0; i < SW_ARRAY_LEN(keys);)
        read_setting(file, &i, to);
    json_object_foreach(file, name, v)
    {
        const char *why = why_not(file, name, v);

        if (why != NULL)
            to->leave(to->arg, name, why);
    }
    return 0;
}
