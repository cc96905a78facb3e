/* SPDX-License-Identifier: Apache-2.0
 * Source: BuildKit, frontend/dockerfile/instructions. */
#include "common/dockerfile/mount.h"

#include <ctype.h>
#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/units.h"

struct words { /* values that still need conversion; NULL if absent */
    const char *type, *sharing, *size, *uid, *gid, *mode, *read_only, *writable, *required;
};

void run_mount_fini(struct run_mount *m)
{
    sw_free(m->source);
    sw_free(m->target);
    sw_free(m->id);
    sw_free(m->from);
    sw_free(m->env);
    *m = (struct run_mount){ 0 };
}

/* ---- splitting into key=value fields --------------------------------------------------------- */

#define OF_MOUNT(field) offsetof(struct run_mount, field), true
#define OF_WORDS(field) offsetof(struct words, field), false

static const struct {
    const char *name;
    size_t at;
    bool kept;  /* stored in struct run_mount, not in struct words */
    bool alone; /* may appear without a value, meaning "=true" */
} options[] = {
    { "type", OF_WORDS(type), false },         { "source", OF_MOUNT(source), false },
    { "src", OF_MOUNT(source), false },        { "target", OF_MOUNT(target), false },
    { "dst", OF_MOUNT(target), false },        { "destination", OF_MOUNT(target), false },
    { "from", OF_MOUNT(from), false },         { "id", OF_MOUNT(id), false },
    { "env", OF_MOUNT(env), false },           { "sharing", OF_WORDS(sharing), false },
    { "size", OF_WORDS(size), false },         { "uid", OF_WORDS(uid), false },
    { "gid", OF_WORDS(gid), false },           { "mode", OF_WORDS(mode), false },
    { "readonly", OF_WORDS(read_only), true }, { "ro", OF_WORDS(read_only), true },
    { "readwrite", OF_WORDS(writable), true }, { "rw", OF_WORDS(writable), true },
    { "required", OF_WORDS(required), true },
};

static int read_word(const char *word, struct run_mount *m, struct words *w, struct sw_err *err)
{
    size_t name = strcspn(word, "=");
    const char *value = word[name] == '=' ? word + name + 1 : NULL;

    for (size_t i = 0; i < SW_ARRAY_LEN(options); i++) {
        void *to = (char *)(options[i].kept ? (void *)m : (void *)w) + options[i].at;

        if (strlen(options[i].name) != name || strncasecmp(word, options[i].name, name) != 0)
            continue;
        if (value == NULL && !options[i].alone)
            return sw_err_set(err, SW_E_INVALID, "invalid field '%s' must be a key=value pair",
                              word);
        if (options[i].kept) {
            sw_free(*(char **)to);
            *(char **)to = sw_strdup(value);
        } else {
            *(const char **)to = value != NULL ? value : "true";
        }
        return 0;
    }
    return sw_err_set(err, SW_E_INVALID, "unexpected key '%.*s' in '%s'", (int)name, word, word);
}

/* ---- converting values ----------------------------------------------------------------------- */

static int pick(const char *text, const char *const *names, size_t n, unsigned *out,
                const char *what, struct sw_err *err)
{
    *out = 0;
    for (size_t i = 0; text != NULL && i < n; i++) {
        if (strcasecmp(text, names[i]) == 0) {
            *out = (unsigned)i;
            return 0;
        }
    }
    return text == NULL ? 0 : sw_err_set(err, SW_E_INVALID, "unsupported %s \"%s\"", what, text);
}

static int read_bool(const char *text, const char *key, bool *out, struct sw_err *err)
{
    if (text == NULL || sw_bool_parse(text, SW_BOOL_GO, out) == 0 ||
        sw_bool_parse(text, SW_BOOL_WORDS, out) == 0)
        return 0;
    return sw_err_set(err, SW_E_INVALID, "invalid value for %s: %s", key, text);
}

static int read_number(const char *text, int base, uint32_t max, const char *key, uint32_t *out,
                       struct sw_err *err)
{
    const char *end = text;
    uint64_t n = 0;

    if (text == NULL)
        return 0;
    if (!isdigit((unsigned char)*text) || sw_uint_scan(&end, base, &n) < 0 || *end != '\0' ||
        n > max)
        return sw_err_set(err, SW_E_INVALID, "invalid value %s for %s", text, key);
    *out = (uint32_t)n;
    return 0;
}

static int read_owner(const struct words *w, struct run_mount *m, struct sw_err *err)
{
    int r;

    m->owned = w->uid != NULL || w->gid != NULL || w->mode != NULL;
    m->mode = m->type == RUN_MOUNT_CACHE ? 0755 : m->type == RUN_MOUNT_SECRET ? 0400 : 0600;
    r = read_number(w->uid, 10, UINT32_MAX - 1, "uid", &m->uid, err);
    if (r == 0)
        r = read_number(w->gid, 10, UINT32_MAX - 1, "gid", &m->gid, err);
    return r == 0 ? read_number(w->mode, 8, 07777, "mode", &m->mode, err) : r;
}

static int read_access(const struct words *w, struct run_mount *m, struct sw_err *err)
{
    bool writable = m->type == RUN_MOUNT_CACHE || m->type == RUN_MOUNT_TMPFS;
    int r = read_bool(w->writable, "rw", &writable, err);

    m->read_only = !writable;
    if (r == 0)
        r = read_bool(w->read_only, "ro", &m->read_only, err);
    return r == 0 ? read_bool(w->required, "required", &m->required, err) : r;
}

/* ---- valid combinations ---------------------------------------------------------------------- */

static int check_secret(const struct run_mount *m, struct sw_err *err)
{
    if (m->from != NULL)
        return sw_err_set(err, SW_E_INVALID, "secret mount should not have a from");
    if (m->source == NULL && m->target == NULL && m->id == NULL)
        return sw_err_set(err, SW_E_INVALID,
                          "invalid secret mount. one of source, target required");
    if (m->source != NULL && m->id != NULL)
        return sw_err_set(err, SW_E_INVALID, "both source and id can't be set");
    return 0;
}

static int check(const struct run_mount *m, const struct words *w, struct sw_err *err)
{
    const char *type = w->type != NULL ? w->type : "bind";
    bool asked = m->type == RUN_MOUNT_SECRET || m->type == RUN_MOUNT_SSH;

    if (m->from != NULL && strchr(m->from, '$') != NULL)
        return sw_err_set(err, SW_E_INVALID,
                          "'from' doesn't support variable expansion, define alias stage instead");
    if (m->owned && !asked && m->type != RUN_MOUNT_CACHE)
        return sw_err_set(err, SW_E_INVALID, "%s not allowed for \"%s\" type mounts",
                          w->mode != NULL ? "mode" : (w->uid != NULL ? "uid" : "gid"), type);
    if ((w->required != NULL && !asked) || (w->size != NULL && m->type != RUN_MOUNT_TMPFS) ||
        (m->env != NULL && m->type != RUN_MOUNT_SECRET))
        return sw_err_set(err, SW_E_INVALID, "unexpected key '%s' for mount type '%s'",
                          m->env != NULL ? "env" : (w->size != NULL ? "size" : "required"), type);
    if (w->sharing != NULL && m->type != RUN_MOUNT_CACHE)
        return sw_err_set(err, SW_E_INVALID, "invalid cache sharing set for %s mount", type);
    if ((m->type == RUN_MOUNT_CACHE || m->type == RUN_MOUNT_TMPFS) && m->target == NULL)
        return sw_err_set(err, SW_E_INVALID, "target is required for %s mounts", type);
    return m->type == RUN_MOUNT_SECRET ? check_secret(m, err) : 0;
}

int run_mount_parse(const char *flag, struct run_mount *out, struct sw_err *err)
{
    static const char *const types[] = { "bind", "cache", "tmpfs", "secret", "ssh" };
    static const char *const sharings[] = { "shared", "private", "locked" };
    struct words w = { 0 };
    unsigned type = 0;
    unsigned sharing = 0;
    SW_CLEANUP(sw_free_ptr)
    char *copy = sw_strdup(strncmp(flag, "--mount=", 8) == 0 ? flag + 8 : flag);
    int r = 0;

    for (char *rest = copy; r == 0 && rest != NULL;) {
        const char *word = strsep(&rest, ",");

        r = *word != '\0' ? read_word(word, out, &w, err) : 0;
    }

    if (r == 0)
        r = pick(w.type, types, SW_ARRAY_LEN(types), &type, "mount type", err);
    if (r == 0)
        r = pick(w.sharing, sharings, SW_ARRAY_LEN(sharings), &sharing, "sharing value", err);
    out->type = (enum run_mount_type)type;
    out->sharing = (enum run_mount_sharing)sharing;
    if (r == 0)
        r = read_access(&w, out, err);
    if (r == 0)
        r = read_owner(&w, out, err);
    if (r == 0 && w.size != NULL && sw_size_parse(w.size, &out->size_bytes) < 0)
        r = sw_err_set(err, SW_E_INVALID, "invalid value for size: %s", w.size);
    return r == 0 ? check(out, &w, err) : r;
}
