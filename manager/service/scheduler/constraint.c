/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/constraint.h"

#include <string.h>
#include <strings.h>

#include "common/base/id.h"
#include "common/base/ip.h"
#include "common/base/macro.h"
#include "common/rules/constraint.h"
#include "manager/view/https/settings.h"
#include "manager/view/label/list.h"

enum constraint_key {
    KEY_UNKNOWN,
    KEY_ID,
    KEY_HOSTNAME,
    KEY_IP,
    KEY_ROLE,
    KEY_OS,
    KEY_ARCH,
    KEY_HTTPS,
    KEY_NODE_LABEL,
    KEY_ENGINE_LABEL,
};

struct constraint {
    enum constraint_key key;
    bool equal;
    char *name;        /* the key as an alias spells it; NULL if it is unknown */
    const char *label; /* of the two label keys: the end of @name; else NULL */
    char *value;
};

static const struct {
    const char *text; /* with a final dot, the name of a label follows */
    enum constraint_key key;
} keys[] = {
    { "node.id", KEY_ID },
    { "node.hostname", KEY_HOSTNAME },
    { "node.ip", KEY_IP },
    { "node.role", KEY_ROLE },
    { "node.platform.os", KEY_OS },
    { "node.platform.arch", KEY_ARCH },
    { "node.https", KEY_HTTPS },
    { "node.labels.", KEY_NODE_LABEL },
    { "engine.labels.", KEY_ENGINE_LABEL },
};

static void set_key(struct constraint *c, const char *key, size_t len)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(keys); i++) {
        const size_t n = strlen(keys[i].text);
        const bool has_label = keys[i].text[n - 1] == '.';

        if ((has_label ? len > n : len == n) && strncasecmp(key, keys[i].text, n) == 0) {
            c->key = keys[i].key;
            c->name = sw_asprintf("%s%.*s", keys[i].text, (int)(len - n), key + n);
            c->label = has_label ? c->name + n : NULL;
            return;
        }
    }
}

int constraint_parse(char *const *exprs, size_t n, struct constraint_set *out, struct sw_err *err)
{
    struct constraint_set s = { n > 0 ? sw_calloc(n, sizeof(*s.v)) : NULL, 0 };

    for (; s.n < n; s.n++) {
        struct sw_constraint parts;

        if (sw_constraint_split(exprs[s.n], &parts, err) < 0) {
            constraint_fini(&s);
            return err->code;
        }
        s.v[s.n].equal = parts.equal;
        s.v[s.n].value = sw_strndup(parts.value, parts.value_len);
        set_key(&s.v[s.n], parts.key, parts.key_len);
    }
    *out = s;
    return 0;
}

void constraint_fini(struct constraint_set *s)
{
    for (size_t i = 0; i < s->n; i++) {
        sw_free(s->v[i].name);
        sw_free(s->v[i].value);
    }
    sw_free(s->v);
    s->v = NULL;
    s->n = 0;
}

const char *constraint_label(Swarm__V1__Label *const *labels, size_t n, const char *key)
{
    const char *value = label_list_find(labels, n, key);

    return value != NULL ? value : "";
}

static const char *plain_arch(const char *a)
{
    if (strcasecmp(a, "x86_64") == 0)
        return "amd64";
    if (strcasecmp(a, "aarch64") == 0)
        return "arm64";
    return a;
}

bool constraint_same_arch(const char *a, const char *b)
{
    return strcasecmp(plain_arch(a), plain_arch(b)) == 0;
}

bool constraint_match_platform(const Swarm__V1__Placement *p, const Swarm__V1__Node *n)
{
    if (p == NULL || p->n_platforms == 0)
        return true;
    if (n->description == NULL)
        return false;
    for (size_t i = 0; i < p->n_platforms; i++) {
        const Swarm__V1__Platform *w = p->platforms[i];

        if ((w->os[0] == '\0' || strcasecmp(w->os, n->description->os) == 0) &&
            (w->arch[0] == '\0' || constraint_same_arch(w->arch, n->description->arch)))
            return true;
    }
    return false;
}

/* Is @node the address or inside of the subnet @want? Return: -1 when @want is neither. */
static int ip_within(const char *node, const char *want)
{
    struct sw_prefix p;
    struct sw_ip ip;

    if (!sw_prefix_or_ip_parse(want, &p))
        return -1;
    return sw_ip_parse(node, &ip) && sw_prefix_has(p, ip);
}

/* Return: what node @n has for the key of @c, borrowed from @n or written to @id_text. */
static const char *value_of(const struct constraint *c, const Swarm__V1__Node *n,
                            char id_text[SW_ID_CHARS + 1])
{
    static const Swarm__V1__NodeDescription none = SWARM__V1__NODE_DESCRIPTION__INIT;
    const Swarm__V1__NodeDescription *d = n->description != NULL ? n->description : &none;
    struct sw_id id;

    switch (c->key) {
    case KEY_ID:
        if (n->meta == NULL || n->meta->id.len != SW_ID_BYTES)
            break;
        memcpy(id.b, n->meta->id.data, sizeof(id.b));
        sw_id_format(&id, id_text);
        return id_text;
    case KEY_HOSTNAME:
        return d->hostname;
    case KEY_IP:
        return n->status != NULL ? n->status->addr : "";
    case KEY_ROLE:
        return n->role == SWARM__V1__NODE_ROLE__MANAGER ? "manager" : "worker";
    case KEY_OS:
        return d->os;
    case KEY_ARCH:
        return d->arch;
    case KEY_HTTPS:
        return https_node_qualifies(n) ? "true" : "false";
    case KEY_NODE_LABEL:
        if (n->spec == NULL || n->spec->annotations == NULL)
            break;
        return constraint_label(n->spec->annotations->labels, n->spec->annotations->n_labels,
                                c->label);
    case KEY_ENGINE_LABEL:
        return constraint_label(d->engine_labels, d->n_engine_labels, c->label);
    case KEY_UNKNOWN:
        break;
    }
    return "";
}

static bool match_value(const struct constraint *c, const char *value)
{
    if (c->key == KEY_IP) {
        int r = ip_within(value, c->value);

        return r >= 0 && (r == 1) == c->equal;
    }
    if (c->key == KEY_ARCH)
        return constraint_same_arch(value, c->value) == c->equal;
    return c->key != KEY_UNKNOWN && (strcasecmp(value, c->value) == 0) == c->equal;
}

static bool match_one(const struct constraint *c, const Swarm__V1__Node *n)
{
    char id_text[SW_ID_CHARS + 1];

    return match_value(c, value_of(c, n, id_text));
}

/* Return: the next alias of @n from label number *@i on, borrowed; NULL after the last. */
static const char *next_alias(const Swarm__V1__Node *n, size_t *i)
{
    const Swarm__V1__Annotations *a = n->spec != NULL ? n->spec->annotations : NULL;

    while (a != NULL && *i < a->n_labels) {
        const Swarm__V1__Label *label = a->labels[(*i)++];

        if (strncmp(label->key, CONSTRAINT_ALIAS_PREFIX, strlen(CONSTRAINT_ALIAS_PREFIX)) == 0)
            return label->value;
    }
    return NULL;
}

enum verdict { NO_VALUE, FAILS, HOLDS };

/* After several restores, an alias has several values for a key. "==" needs one, and "!=" all of them. */
static enum verdict match_alias(const struct constraint *c, const char *alias)
{
    const size_t len = c->name != NULL && alias != NULL ? strlen(c->name) : 0;
    enum verdict verdict = NO_VALUE;

    for (const char *at = alias; len > 0 && *at != '\0'; at += strcspn(at, ",")) {
        SW_CLEANUP(sw_free_ptr) char *value = NULL;

        at += *at == ',';
        if (strncmp(at, c->name, len) != 0 || at[len] != '=')
            continue;
        value = sw_strndup(at + len + 1, strcspn(at + len + 1, ","));
        verdict = match_value(c, value) ? HOLDS : FAILS;
        if ((verdict == HOLDS) == c->equal)
            break;
    }
    return verdict;
}

/* True if the "!=" constraint @c names this very machine, and not one that it has replaced. */
static bool excludes_machine(const struct constraint *c, const Swarm__V1__Node *n)
{
    const char *alias;

    if ((c->key != KEY_ID && c->key != KEY_HOSTNAME && c->key != KEY_IP) || match_one(c, n))
        return false;
    for (size_t i = 0; (alias = next_alias(n, &i)) != NULL;) {
        if (match_alias(c, alias) == FAILS)
            return false;
    }
    return true;
}

static bool match_one_as(const struct constraint *c, const Swarm__V1__Node *n, const char *alias)
{
    const enum verdict verdict = match_alias(c, alias);

    if (verdict == NO_VALUE)
        return match_one(c, n);
    if (c->equal)
        return verdict == HOLDS || match_one(c, n);
    return verdict == HOLDS && !excludes_machine(c, n);
}

bool constraint_match(const struct constraint_set *s, const Swarm__V1__Node *node)
{
    size_t label = 0;
    const char *alias = s->n > 0 ? next_alias(node, &label) : NULL;

    do {
        size_t i = 0;

        while (i < s->n && match_one_as(&s->v[i], node, alias))
            i++;
        if (i == s->n)
            return true;
    } while ((alias = next_alias(node, &label)) != NULL);
    return false;
}

void constraint_describe(const struct constraint_set *s, char *const *exprs,
                         const Swarm__V1__Node *node, bool redact, struct sw_buf *out)
{
    const char *separator = "";
    const char *alias = next_alias(node, &(size_t){ 0 });

    for (size_t i = 0; i < s->n; i++) {
        const struct constraint *c = &s->v[i];
        char id_text[SW_ID_CHARS + 1];
        const char *value = value_of(c, node, id_text);

        if (match_one_as(c, node, alias))
            continue;
        sw_buf_puts(out, separator);
        separator = "; ";
        /* An unknown key may be a misspelled label. */
        if (redact && (c->label != NULL || c->key == KEY_UNKNOWN))
            sw_buf_printf(out, "constraint %zu of %zu, on %s, is not met", i + 1, s->n,
                          c->label != NULL ? "a label" : "an unknown key");
        else if (c->key == KEY_UNKNOWN)
            sw_buf_printf(out, "needs %s, but that key is unknown", exprs[i]);
        else if (match_one(c, node))
            sw_buf_printf(out, "needs %s, but replaces a node that did not meet that", exprs[i]);
        else if (value[0] == '\0')
            sw_buf_printf(out, "needs %s, has no value", exprs[i]);
        else
            sw_buf_printf(out, "needs %s, has %.200s", exprs[i], value);
    }
}
