/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/log/log_options.h"

#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "agent/container/log/log_driver.h"
#include "agent/container/spec/labels.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/base/units.h"
#include "common/log/log.h"
#include "common/rules/filter/pattern.h"
#include "common/rules/log_driver.h"
#include "common/rules/name.h"
#include "common/template/template.h"
#include "proto/label_list.h"
#include "proto/pb.h"

#define LOG_FILES_MAX 1000 /* each file is renamed when the log is rotated */
#define LOG_BYTES_MAX 1e15
#define CACHE_BYTES   (20u << 20) /* dockerd's default for the local copy of a forwarded log */
#define CACHE_FILES   5
#define TAG_BYTES_MAX ((size_t)2 << 20) /* .Command is as long as execve(2) allows */
#define TAG_STEPS_MAX 100000
#define EXTRA_MAX     16384 /* bytes of labels and variables sent with each line */

struct pair { /* borrowed */
    const char *key;
    size_t n;
    const char *value;
};

struct pairs {
    struct pair *v;
    size_t n;
};

static void pairs_fini(struct pairs *p)
{
    sw_free(p->v);
}

static const char *pairs_get(const struct pairs *p, const char *key, size_t n)
{
    for (size_t i = 0; i < p->n; i++) {
        if (p->v[i].n == n && memcmp(p->v[i].key, key, n) == 0)
            return p->v[i].value;
    }
    return NULL;
}

static void pairs_set(void *arg, const char *key, size_t n, const char *value)
{
    struct pairs *p = arg;

    for (size_t i = 0; i < p->n; i++) {
        if (p->v[i].n == n && memcmp(p->v[i].key, key, n) == 0) {
            p->v[i].value = value;
            return;
        }
    }
    sw_array_grow(p->v, p->n, 1);
    p->v[p->n++] = (struct pair){ key, n, value };
}

static const char *option(const Swarm__V1__ContainerConfig *b, const char *key)
{
    const Swarm__V1__LogDriver *d = b->log_driver;
    const char *value = d != NULL ? label_list_get(d->n_options, d->options, key) : NULL;

    return value != NULL ? value : "";
}

/* ---- tag ------------------------------------------------------------------------------------- */

/* @id is unknown if it is NULL. */
static struct sw_tmpl_value short_id(const char *id)
{
    const char *colon = id != NULL ? strchr(id, ':') : NULL; /* "sha256:..." */
    struct sw_tmpl_value v = sw_tmpl_string(colon != NULL ? colon + 1 : id);

    v.len = SW_MIN(v.len, 12u);
    return v;
}

/* Return: the words of @argv, which may be NULL, joined with spaces. Release with sw_buf_fini(). */
static struct sw_buf command_of(const char *const *argv)
{
    struct sw_buf b = SW_BUF_INIT;

    for (size_t i = 0; argv != NULL && argv[i] != NULL; i++)
        sw_buf_printf(&b, "%s%s", i > 0 ? " " : "", argv[i]);
    return b;
}

/* A failure of @arena is sticky, and sw_tmpl_exec() reports it. */
static struct sw_tmpl_value label_map(const struct pairs *labels, struct sw_tmpl_arena *arena)
{
    struct sw_tmpl_member *members = sw_tmpl_arena_alloc(arena, labels->n, sizeof(*members));
    struct sw_tmpl_value map = sw_tmpl_map(members, 0);

    for (size_t i = 0; members != NULL && i < labels->n; i++) {
        char *key = sw_tmpl_arena_alloc(arena, labels->v[i].n + 1, 1);

        if (key == NULL)
            break;
        memcpy(key, labels->v[i].key, labels->v[i].n);
        key[labels->v[i].n] = '\0';
        members[map.len++] = (struct sw_tmpl_member){ key, sw_tmpl_string(labels->v[i].value) };
    }
    map.string_map = true;
    return map;
}

/* Without a container id, the tag is only being checked, and what it does not have is unknown. */
static int evaluate_tag(const struct sw_tmpl *tag, const struct log_source *src,
                        const struct pairs *labels, struct sw_buf *b, struct sw_err *err)
{
    static const struct sw_tmpl_options options = { .max_steps = TAG_STEPS_MAX,
                                                    .max_bytes = TAG_BYTES_MAX };
    SW_CLEANUP(sw_tmpl_arena_fini) struct sw_tmpl_arena arena = { .max_bytes = 4 * TAG_BYTES_MAX };
    SW_CLEANUP(sw_buf_fini) struct sw_buf command = command_of(src->argv);
    const char *id = src->container_id;
    const char *none = id != NULL ? "" : NULL;
    const char *image_id = src->image != NULL ? src->image->id : none;
    const struct sw_tmpl_value unknown = { .unknown = true };
    const struct sw_tmpl_member fields[] = {
        { "ID", short_id(id) },
        { "FullID", sw_tmpl_string(id) },
        { "ImageID", short_id(image_id) },
        { "ImageFullID", sw_tmpl_string(image_id) },
        { "Name", sw_tmpl_string(src->ctr->name) },
        { "ImageName", sw_tmpl_string(src->ctr->container->image) },
        { "DaemonName", sw_tmpl_string("docker") },
        { "Hostname", sw_tmpl_string(src->hostname != NULL ? src->hostname : none) },
        { "Command", sw_tmpl_string(id != NULL ? sw_buf_str(&command) : NULL) },
        { "ContainerID", sw_tmpl_string(id) },
        { "ContainerName", sw_tmpl_string(src->ctr->name) },
        { "ContainerImageID", sw_tmpl_string(image_id) },
        { "ContainerImageName", sw_tmpl_string(src->ctr->container->image) },
        { "ContainerLabels", id != NULL ? label_map(labels, &arena) : unknown },
    };
    struct sw_tmpl_value text;

    if (sw_tmpl_exec(tag, sw_tmpl_map(fields, SW_ARRAY_LEN(fields)), &options, &arena, &text, err) <
        0)
        return err->code;
    sw_buf_add(b, text.bytes, text.len);
    return sw_buf_failed(b) || sw_buf_failed(&command) ? sw_err_set(err, -ENOMEM, "out of memory")
                                                       : 0;
}

static int expand_tag(const struct log_source *src, const struct pairs *labels, struct sw_buf *b,
                      struct sw_err *err)
{
    static const struct sw_tmpl_syntax syntax = { .short_errors = true };
    SW_CLEANUP(sw_tmpl_arena_fini) struct sw_tmpl_arena arena = { .max_bytes = TAG_BYTES_MAX };
    const char *text = option(src->ctr, "tag");
    struct sw_tmpl tag;

    if (text[0] == '\0')
        return 0;
    if (sw_tmpl_parse(&tag, sw_tmpl_string(text), &syntax, &arena, err) < 0 ||
        evaluate_tag(&tag, src, labels, b, err) < 0)
        return sw_err_wrap(err, "log option tag \"%.200s\"", text);
    /* In syslog, a line break would begin another message. An unknown result is empty, so the
     * template is tested instead. */
    if (src->container_id != NULL || b->len > 0)
        text = sw_buf_str(b);
    if (sw_name_lines("log option tag", &text, 1, err) == 0)
        return 0;
    sw_buf_clear(b);
    return err->code;
}

/* ---- size limits and validation -------------------------------------------------------------- */

/* Parses the value of the option @name. An empty or negative size gives 0, which selects the
 * default; a size above LOG_BYTES_MAX is clamped. */
static int read_size(const char *name, const char *text, uint64_t *out, struct sw_err *err)
{
    int64_t bytes = 0;

    if (*text != '\0' && sw_size_parse(text, &bytes) == -EINVAL)
        return sw_err_set(err, SW_E_INVALID, "log option %s: \"%s\" is no size", name, text);
    *out = SW_MIN((uint64_t)bytes, (uint64_t)LOG_BYTES_MAX);
    return 0;
}

int log_options_read(const Swarm__V1__ContainerConfig *b, struct container_spec *out,
                     struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf tag = SW_BUF_INIT;
    const Swarm__V1__LogDriver *d = b->log_driver;
    const struct log_source nothing = { .ctr = b };
    const struct pairs none = { 0 };
    const char *mode;
    double files;
    bool sent;
    int r;

    out->log_json = log_driver_is_json(d);
    if (d == NULL || d->name[0] == '\0')
        return 0;
    if (strcmp(d->name, "none") == 0) {
        out->log_none = true;
        return 0;
    }
    sent = sw_log_driver_sends(d->name);
    if (!sent && strcmp(d->name, "json-file") != 0 && strcmp(d->name, "local") != 0)
        return sw_err_set(err, SW_E_INVALID, "logger: no log driver named '%s' is registered",
                          d->name);
    mode = option(b, "mode");
    if (mode[0] != '\0' && strcmp(mode, "blocking") != 0 && strcmp(mode, "non-blocking") != 0)
        return sw_err_set(err, SW_E_INVALID, "logger: logging mode not supported: %s", mode);
    files = strtod(option(b, sent ? "cache-max-file" : "max-file"), NULL);
    out->log_files = files > 0 ? (unsigned)SW_MIN(files, LOG_FILES_MAX) : sent ? CACHE_FILES : 0;
    r = sent ? read_size("cache-max-size", option(b, "cache-max-size"), &out->log_bytes, err)
             : read_size("max-size", option(b, "max-size"), &out->log_bytes, err);
    if (sent && out->log_bytes == 0)
        out->log_bytes = CACHE_BYTES;
    return r < 0 ? r : expand_tag(&nothing, &none, &tag, err);
}

/* ---- attributes of each line ----------------------------------------------------------------- */

/* Selects the pairs whose key is in the comma-separated list @names or matches @pattern. */
static void pick(struct pairs *out, const struct pairs *from, const char *names,
                 const char *pattern)
{
    SW_CLEANUP(sw_patterns_free_ptr) struct sw_patterns *patterns = sw_patterns_new();
    struct sw_err err;

    for (const char *p = names; *p != '\0'; p += *p == ',') {
        size_t n = strcspn(p += strspn(p, " "), ",");
        size_t len = n;
        const char *value;

        while (len > 0 && p[len - 1] == ' ')
            len--;
        value = pairs_get(from, p, len);
        if (value != NULL)
            pairs_set(out, p, len, value);
        p += n;
    }
    for (size_t i = 0; pattern[0] != '\0' && i < from->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *key = sw_strndup(from->v[i].key, from->v[i].n);

        if (sw_patterns_match(patterns, pattern, key))
            pairs_set(out, from->v[i].key, from->v[i].n, from->v[i].value);
    }
    /* Not an error, because the container may be a stored one that has to start again. */
    if (sw_patterns_check(patterns, &err) < 0)
        log_warn("log attributes omitted: %s", err.msg);
}

static int by_key(const void *a, const void *b)
{
    const struct pair *x = a;
    const struct pair *y = b;
    int r = memcmp(x->key, y->key, SW_MIN(x->n, y->n));

    return r != 0 ? r : (x->n > y->n) - (x->n < y->n);
}

/* Encodes like Go's url.QueryEscape(), which clients decode. */
static char *join(struct pairs *p)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf all = SW_BUF_INIT;

    if (p->n > 0)
        qsort(p->v, p->n, sizeof(*p->v), by_key);
    for (size_t i = 0; i < p->n; i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf one = SW_BUF_INIT;

        sw_text_percent_encode(&one, p->v[i].key, p->v[i].n, "-_.~ ");
        sw_buf_putc(&one, '=');
        sw_text_percent_encode(&one, p->v[i].value, strlen(p->v[i].value), "-_.~ ");
        if (all.len + one.len >= LOG_ATTRIBUTES_MAX)
            continue;
        if (all.len > 0)
            sw_buf_putc(&all, ',');
        sw_buf_puts(&all, sw_buf_str(&one));
    }
    return sw_allocated(sw_buf_steal(&all));
}

/* Puts the labels and variables that the options select into @out, and all labels into @labels. */
static void choose(const struct log_source *s, struct pairs *labels, struct pairs *out)
{
    SW_CLEANUP(pairs_fini) struct pairs env = { 0 };

    labels_each(s->image, s->ctr, pairs_set, labels);
    for (size_t i = 0; s->env != NULL && s->env[i] != NULL; i++) {
        const char *value = strchr(s->env[i], '=');

        if (value != NULL)
            pairs_set(&env, s->env[i], (size_t)(value - s->env[i]), value + 1);
    }
    pick(out, labels, option(s->ctr, "labels"), option(s->ctr, "labels-regex"));
    pick(out, &env, option(s->ctr, "env"), option(s->ctr, "env-regex"));
}

/* Omits the pairs that exceed LOG_ATTRIBUTES_MAX. */
static char *to_json(struct pairs *p)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf all = SW_BUF_INIT;
    char one[LOG_ATTRIBUTES_MAX];

    if (p->n > 0)
        qsort(p->v, p->n, sizeof(*p->v), by_key);
    for (size_t i = 0; i < p->n; i++) {
        json_t *pair = json_pack("{s%:s}", p->v[i].key, p->v[i].n, p->v[i].value);
        size_t n = json_dumpb(pair, one, sizeof(one), JSON_COMPACT | JSON_EMBED);

        json_decref(pair);
        if (n == 0 || all.len + n + 2 > LOG_ATTRIBUTES_MAX)
            continue;
        sw_buf_putc(&all, all.len == 0 ? '{' : ',');
        sw_buf_add(&all, one, n);
    }
    if (all.len > 0)
        sw_buf_putc(&all, '}');
    return sw_allocated(sw_buf_steal(&all));
}

static char *format_attributes(const struct log_source *s, char *(*format)(struct pairs *p))
{
    SW_CLEANUP(pairs_fini) struct pairs labels = { 0 };
    SW_CLEANUP(pairs_fini) struct pairs out = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf tag = SW_BUF_INIT;
    struct sw_err ignored;

    if (s->ctr->log_driver == NULL || s->ctr->log_driver->n_options == 0)
        return sw_strdup("");
    choose(s, &labels, &out);
    if (expand_tag(s, &labels, &tag, &ignored) == 0 && tag.len > 0)
        pairs_set(&out, "tag", strlen("tag"), sw_buf_str(&tag));
    return format(&out);
}

char *log_attributes(const struct log_source *s)
{
    return format_attributes(s, join);
}

char *log_attributes_json(const struct log_source *s)
{
    return format_attributes(s, to_json);
}

/* ---- metadata for log servers ---------------------------------------------------------------- */

static void add_extra(Swarm__V1__LogTarget *t, struct pairs *p)
{
    size_t room = EXTRA_MAX;

    if (p->n > 0)
        qsort(p->v, p->n, sizeof(*p->v), by_key);
    for (size_t i = 0; i < p->n; i++) {
        size_t n = p->v[i].n + strlen(p->v[i].value);
        Swarm__V1__Label *l;

        if (n > room)
            continue;
        room -= n;
        l = pb_new(&swarm__v1__label__descriptor);
        pb_add(&t->n_extra, &t->extra, l);
        l->key = sw_strndup(p->v[i].key, p->v[i].n);
        pb_set_string(&l->value, p->v[i].value);
    }
}

Swarm__V1__LogTarget *log_target(const struct log_source *s)
{
    SW_CLEANUP(pairs_fini) struct pairs labels = { 0 };
    SW_CLEANUP(pairs_fini) struct pairs extra = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf tag = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf command = command_of(s->argv);
    const struct sw_tmpl_value id = short_id(s->container_id);
    Swarm__V1__LogTarget *t;
    struct sw_err ignored;

    choose(s, &labels, &extra);
    if (expand_tag(s, &labels, &tag, &ignored) < 0 || tag.len == 0)
        sw_buf_add(&tag, id.bytes, id.len);
    if (sw_buf_failed(&tag) || sw_buf_failed(&command))
        return NULL;
    t = pb_new(&swarm__v1__log_target__descriptor);
    t->created_ns = s->created_ns;
    t->driver = pb_clone(s->ctr->log_driver);
    pb_set_string(&t->container_id, s->container_id);
    pb_set_string(&t->container_name, s->ctr->name);
    pb_set_string(&t->image_id, s->image != NULL ? s->image->id : "");
    pb_set_string(&t->image_name, s->ctr->container->image);
    pb_set_string(&t->command, sw_buf_str(&command));
    pb_set_string(&t->hostname, s->hostname);
    pb_set_string(&t->tag, sw_buf_str(&tag));
    add_extra(t, &extra);
    return t;
}
