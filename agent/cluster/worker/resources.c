/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/worker/resources.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/parse.h"
#include "common/base/text.h"
#include "common/rules/device.h"
#include "proto/pb.h"

#define ITEM_MAX_BYTES 255
#define COUNT_MAX      (1ll << 53) /* the largest integer that every JSON reader keeps exact */

bool resources_have(Swarm__V1__GenericResource *const *v, size_t n,
                    const Swarm__V1__GenericResource *g)
{
    for (size_t i = 0; i < n; i++) {
        if (strcmp(v[i]->kind, g->kind) == 0 && strcmp(v[i]->value, g->value) == 0)
            return true;
    }
    return false;
}

/* ---- the option ------------------------------------------------------------------------------ */

static void cut_trailing_spaces(char *s)
{
    for (size_t n = strlen(s); n > 0 && s[n - 1] == ' ';)
        s[--n] = '\0';
}

static int parse_one(const char *item, Swarm__V1__GenericResource *g, struct sw_err *err)
{
    const char *equals = strchr(item, '=');
    int r;

    if (equals == NULL || strlen(item) > ITEM_MAX_BYTES || !sw_text_is_utf8(item) ||
        strchr(item, ',') != NULL)
        return sw_err_set(err, SW_E_INVALID, "expected one KIND=COUNT or KIND=NAME");
    pb_set_string(&g->kind, item + strspn(item, " "));
    pb_set_string(&g->value, equals + 1 + strspn(equals + 1, " "));
    g->kind[strcspn(g->kind, "=")] = '\0';
    cut_trailing_spaces(g->kind);
    cut_trailing_spaces(g->value);
    if (g->kind[0] == '\0' || g->value[0] == '\0')
        return sw_err_set(err, SW_E_INVALID, "expected one KIND=COUNT or KIND=NAME");
    r = sw_int_parse(g->value, 0, COUNT_MAX, &g->count);
    if (r == -EINVAL)
        return 0; /* a name */
    if (r < 0)
        return sw_err_set(err, SW_E_INVALID, "the count is out of range");
    g->value[0] = '\0';
    return 0;
}

static int check_conflict(const Swarm__V1__GenericResource *a, const Swarm__V1__GenericResource *b,
                          struct sw_err *err)
{
    bool same_kind = strcmp(a->kind, b->kind) == 0;
    bool is_device = a->value[0] == '/' || sw_device_is_cdi(a->value);

    if (same_kind && (a->value[0] == '\0' || b->value[0] == '\0'))
        return sw_err_set(err, SW_E_INVALID,
                          "a kind has either one count or names, and a name is not a number");
    if ((same_kind || is_device) && strcmp(a->value, b->value) == 0)
        return sw_err_set(err, SW_E_INVALID, "it is offered twice");
    return 0;
}

static int add_item(Swarm__V1__Resources *to, const char *item, struct sw_err *err)
{
    Swarm__V1__GenericResource *g = pb_new(&swarm__v1__generic_resource__descriptor);

    pb_add(&to->n_generic, &to->generic, g);
    if (parse_one(item, g, err) < 0)
        return err->code;
    for (size_t i = 0; i + 1 < to->n_generic; i++) {
        if (check_conflict(to->generic[i], g, err) < 0)
            return err->code;
    }
    return 0;
}

int resources_parse(Swarm__V1__Resources **out, const char *const *items, size_t n,
                    struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Resources *r = pb_new(&swarm__v1__resources__descriptor);

    for (size_t i = 0; i < n; i++) {
        if (add_item(r, items[i], err) < 0)
            return sw_err_wrap(err, "node-generic-resource \"%.128s\"", items[i]);
    }
    *out = sw_steal(r);
    return 0;
}

/* ---- the environment of a task --------------------------------------------------------------- */

static bool is_first_of_kind(const Swarm__V1__AssignedTask *t, size_t i)
{
    for (size_t k = 0; k < i; k++) {
        if (strcmp(t->generic[k]->kind, t->generic[i]->kind) == 0)
            return false;
    }
    return true;
}

static void put_variable(const Swarm__V1__AssignedTask *t, const char *kind, struct sw_buf *out)
{
    char separator = '=';

    sw_buf_puts(out, "DOCKER_RESOURCE_");
    for (const char *p = kind; *p != '\0'; p++)
        sw_buf_putc(out, (char)toupper((unsigned char)*p));
    for (size_t i = 0; i < t->n_generic; i++) {
        const Swarm__V1__GenericResource *g = t->generic[i];

        if (strcmp(g->kind, kind) != 0)
            continue;
        if (g->value[0] != '\0')
            sw_buf_printf(out, "%c%s", separator, g->value);
        else
            sw_buf_printf(out, "%c%lld", separator, (long long)g->count);
        separator = ',';
    }
}

void resources_add_env(Swarm__V1__ContainerSpec *c, const Swarm__V1__AssignedTask *t)
{
    for (size_t i = 0; i < t->n_generic; i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

        if (!is_first_of_kind(t, i))
            continue;
        put_variable(t, t->generic[i]->kind, &text);
        pb_add(&c->n_env, &c->env, sw_allocated(sw_buf_steal(&text)));
    }
}
