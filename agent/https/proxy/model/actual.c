/* SPDX-License-Identifier: Apache-2.0
 * Source: HAProxy's management guide, sections 9.1 and 9.3. */
#include "agent/https/proxy/model/actual.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/parse.h"

#define KEY_MAX            1024
#define NAME_MAX_CHARS     48
#define FORCED_MAINTENANCE 1 /* a bit of srv_admin_state */

const char *proxy_map_name(enum proxy_kind kind)
{
    static const char *const names[PROXY_KINDS] = {
        [PROXY_BACKEND] = "backends", [PROXY_VALUE] = "values",        [PROXY_TRUSTED] = "trusted",
        [PROXY_ALLOWED] = "allowed",  [PROXY_PROTECTED] = "protected", [PROXY_ROUTE] = "routes",
        [PROXY_CLUSTER] = "cluster",  [PROXY_SENDER] = "senders",
    };

    assert(kind >= PROXY_BACKEND && kind < PROXY_KINDS);
    return names[kind];
}

struct proxy_entry *proxy_actual_get(const struct proxy_actual *a, enum proxy_kind kind,
                                     const char *key)
{
    return sw_strmap_get(&a->entries[kind], key);
}

struct proxy_entry *proxy_actual_set(struct proxy_actual *a, enum proxy_kind kind, const char *key,
                                     const char *value)
{
    struct proxy_entry *e = proxy_actual_get(a, kind, key);

    if (e == NULL) {
        e = sw_calloc(1, sizeof(*e) + strlen(key) + 1);
        memcpy(e->key, key, strlen(key) + 1);
        sw_strmap_set(&a->entries[kind], e->key, e);
    }
    sw_free(e->value);
    e->value = sw_strdup(value);
    return e;
}

void proxy_actual_remove(struct proxy_actual *a, enum proxy_kind kind, struct proxy_entry *e)
{
    if (kind == PROXY_SERVER)
        (void)sw_strmap_del(&a->draining, e->key);
    if (kind == PROXY_CERTIFICATE)
        (void)sw_strmap_del(&a->rejected, e->key);
    (void)sw_strmap_del(&a->entries[kind], e->key);
    sw_free(e->value);
    sw_free(e);
}

void proxy_actual_init(struct proxy_actual *a, unsigned backends)
{
    *a = (struct proxy_actual){ .targets = sw_calloc(backends, sizeof(*a->targets)),
                                .backends = backends };
}

void proxy_actual_fini(struct proxy_actual *a)
{
    struct proxy_entry *e;

    for (enum proxy_kind kind = 0; kind < PROXY_KINDS; kind++) {
        for (size_t it = 0; (e = sw_map_next(&a->entries[kind], &it)) != NULL;)
            proxy_actual_remove(a, kind, e);
        sw_map_fini(&a->entries[kind]);
    }
    sw_map_fini(&a->draining);
    sw_map_fini(&a->rejected);
    sw_free(a->targets);
}

void proxy_actual_list(struct proxy_batch *out)
{
    for (enum proxy_kind kind = PROXY_BACKEND; kind < PROXY_KINDS; kind++)
        proxy_batch_add(out, PROXY_REPLY_MAP, "show map %s", proxy_map_name(kind));
    proxy_batch_add(out, PROXY_REPLY_SERVERS, "show servers state");
    proxy_batch_add(out, PROXY_REPLY_UPLOADS, "show ssl cert");
    proxy_batch_add(out, PROXY_REPLY_CRT_LIST, "show ssl crt-list certificates");
}

/* ---- replies --------------------------------------------------------------------------------- */

/* Return: whether @line has at least @n fields. */
static bool split(char *line, const char *separator, char **fields, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if ((fields[i] = strsep(&line, separator)) == NULL)
            return false;
    return true;
}

static bool parse_backend(const struct proxy_actual *a, const char *name, unsigned *out)
{
    uint64_t number;

    if (name[0] != 'b' || sw_uint_parse(name + 1, a->backends - 1, &number) < 0)
        return false;
    *out = (unsigned)number;
    return true;
}

/* "REFERENCE KEY VALUE" */
static bool read_map_entry(struct proxy_actual *a, enum proxy_kind kind, char *line)
{
    struct proxy_target target;
    struct proxy_entry *e;
    unsigned backend;
    char *f[3];

    if (!split(line, " ", f, SW_ARRAY_LEN(f)) || !proxy_is_word(f[1], KEY_MAX, "-._~*/:") ||
        strncmp(f[0], "0x", 2) != 0)
        return false;
    if (kind != PROXY_BACKEND) {
        (void)proxy_actual_set(a, kind, f[1], f[2]);
        return true;
    }
    if (!proxy_is_word(f[1], NAME_MAX_CHARS, "-") || !proxy_target_parse(f[1], &target) ||
        !parse_backend(a, f[2], &backend) || a->targets[backend] != NULL ||
        proxy_actual_get(a, kind, f[1]) != NULL)
        return false;
    e = a->targets[backend] = proxy_actual_set(a, kind, f[1], "");
    e->backend = backend;
    return true;
}

/* Return: the key of a server, for sw_free(); NULL if swarmd cannot have added it. */
static char *server_key(const struct proxy_actual *a, const char *backend_name, const char *name,
                        unsigned *backend)
{
    if (!parse_backend(a, backend_name, backend) || a->targets[*backend] == NULL ||
        !proxy_is_word(name, NAME_MAX_CHARS, "-"))
        return NULL;
    return sw_asprintf("%s/%s", a->targets[*backend]->key, name);
}

/* "be_id be_name srv_id srv_name srv_addr srv_op_state srv_admin_state ..." */
static bool read_server(struct proxy_actual *a, char *line)
{
    SW_CLEANUP(sw_free_ptr) char *key = NULL;
    struct proxy_entry *e;
    unsigned backend;
    char *f[7];

    if (strcmp(line, "1") == 0) /* the version of the format */
        return true;
    if (!split(line, " ", f, SW_ARRAY_LEN(f)))
        return false;
    if (strcmp(f[1], "relay") == 0) /* in haproxy.cfg */
        return true;
    key = server_key(a, f[1], f[3], &backend);
    if (key == NULL || proxy_actual_get(a, PROXY_SERVER, key) != NULL)
        return false;
    e = proxy_actual_set(a, PROXY_SERVER, key, "");
    e->backend = backend;
    e->enabled = (sw_uint_or(f[6], 0) & FORCED_MAINTENANCE) == 0;
    a->targets[backend]->servers++;
    return true;
}

/* "pxname,svname,qcur,qmax,scur,..." */
static bool read_sessions(struct proxy_actual *a, char *line)
{
    SW_CLEANUP(sw_free_ptr) char *key = NULL;
    unsigned backend;
    char *f[5];

    if (!split(line, ",", f, SW_ARRAY_LEN(f)))
        return false;
    key = server_key(a, f[0], f[1], &backend);
    if (key != NULL && strcmp(f[4], "0") == 0)
        (void)sw_strmap_del(&a->draining, key);
    return key != NULL;
}

/* "NAME SNI...", or "*NAME" for an open transaction */
static bool read_certificate(struct proxy_actual *a, char *line, bool listed)
{
    const char *name = strsep(&line, " ");
    const bool uploading = name[0] == '*';
    struct proxy_entry *e;

    if (!proxy_is_word(name + uploading, NAME_MAX_CHARS, ""))
        return false;
    e = proxy_actual_set(a, PROXY_CERTIFICATE, name + uploading, line != NULL ? line : "");
    e->uploading = e->uploading || uploading;
    e->enabled = listed;
    return true;
}

/* The certificate's name begins the second line of the command. */
static void read_upload_result(struct proxy_actual *a, const struct proxy_command *c)
{
    const char *payload = c->text + strcspn(c->text, "\n") + 1;
    SW_CLEANUP(sw_free_ptr) char *key = sw_strndup(payload, strcspn(payload, " "));
    struct proxy_entry *e = proxy_actual_get(a, PROXY_CERTIFICATE, key);

    assert(e != NULL);
    e->enabled = strstr(c->reply, "Success!") != NULL;
    if (!e->enabled)
        sw_strmap_set(&a->rejected, e->key, e);
}

static bool read_line(struct proxy_actual *a, const struct proxy_command *c, char *line)
{
    enum proxy_kind kind = PROXY_BACKEND;

    switch (c->expected) {
    case PROXY_REPLY_MAP:
        while (strstr(c->text, proxy_map_name(kind)) == NULL)
            kind++;
        return read_map_entry(a, kind, line);
    case PROXY_REPLY_SERVERS:
        return read_server(a, line);
    case PROXY_REPLY_UPLOADS:
    case PROXY_REPLY_CRT_LIST:
        return read_certificate(a, line, c->expected == PROXY_REPLY_CRT_LIST);
    case PROXY_REPLY_SESSIONS:
        return read_sessions(a, line);
    case PROXY_REPLY_IGNORED:
    case PROXY_REPLY_EMPTY:
    case PROXY_REPLY_REGISTERED:
    case PROXY_REPLY_DELETED:
    case PROXY_REPLY_CERTIFICATE:
        break;
    }
    return true;
}

bool proxy_actual_read(struct proxy_actual *a, struct proxy_command *c)
{
    char *line;

    if (c->expected == PROXY_REPLY_CERTIFICATE)
        read_upload_result(a, c);
    for (char *rest = c->reply; (line = strsep(&rest, "\n")) != NULL;)
        if (line[0] != '\0' && line[0] != '#' && !read_line(a, c, line))
            return false;
    return true;
}
