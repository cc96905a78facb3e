/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/policy/traefik.h"

#include <fnmatch.h>
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/text.h"

#define MIDDLEWARES "traefik.http.middlewares."

enum protection { NONE, LOGIN, ADDRESS, UNKNOWN };

struct finding {
    enum protection protection;
    char *what; /* the name of the middleware, or the key of a label */
};

/* Traefik ignores the case of keys. */
static bool matches(const char *pattern, const char *key)
{
    return fnmatch(pattern, key, FNM_CASEFOLD) == 0;
}

static enum protection protection_of(const char *key)
{
    static const struct {
        const char *pattern;
        enum protection protection;
    } types[] = {
        { MIDDLEWARES "*.forwardauth.*", LOGIN },
        { MIDDLEWARES "*.basicauth.*", LOGIN },
        { MIDDLEWARES "*.digestauth.*", LOGIN },
        { MIDDLEWARES "*.ipallowlist.*", ADDRESS },
        { MIDDLEWARES "*.ipwhitelist.*", ADDRESS },
        { MIDDLEWARES "*.chain.*", UNKNOWN },
        { MIDDLEWARES "*.plugin.*", UNKNOWN },
        { "traefik.*frontend.auth.*", LOGIN }, /* version 1 */
        { "traefik.*frontend.whitelist*", ADDRESS },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(types); i++) {
        if (matches(types[i].pattern, key))
            return types[i].protection;
    }
    return NONE;
}

/* Single sign-on is usually defined on another service or in a file, and is then UNKNOWN. */
static enum protection protection_of_name(const Swarm__V1__Annotations *a, const char *name)
{
    SW_CLEANUP(sw_free_ptr)
    char *prefix = sw_asprintf(MIDDLEWARES "%.*s.", (int)strcspn(name, "@"), name);

    for (size_t i = 0; i < a->n_labels; i++) {
        if (strncasecmp(a->labels[i]->key, prefix, strlen(prefix)) == 0)
            return protection_of(a->labels[i]->key);
    }
    return UNKNOWN;
}

/* Keeps the first protection that @route lacks, and prefers a known one. */
static void consider(struct finding *f, const struct sw_route *route, enum protection p,
                     const char *what)
{
    const bool has_auth = route->auth[0] != '\0';
    const bool has_allow = route->n_allow > 0;
    const bool lacks = (p == LOGIN && !has_auth) || (p == ADDRESS && !has_allow) ||
                       (p == UNKNOWN && !has_auth && !has_allow);

    if (!lacks || (f->protection != NONE && (f->protection != UNKNOWN || p == UNKNOWN)))
        return;
    sw_free(f->what);
    *f = (struct finding){ p, sw_strndup(what, 100) };
    sw_text_repair(f->what);
}

static struct finding find(const Swarm__V1__Annotations *a, const struct sw_route *route)
{
    struct finding f = { NONE, NULL };
    bool has_list = false;

    for (size_t i = 0; i < a->n_labels; i++) {
        SW_CLEANUP(sw_free_ptr) char *list = NULL;

        if (!matches("traefik.http.routers.*.middlewares", a->labels[i]->key))
            continue;
        has_list = true;
        list = sw_strdup(a->labels[i]->value);
        for (char *rest = list; rest != NULL;) {
            const char *name = sw_text_trim_stored(strsep(&rest, ","));

            if (name[0] != '\0')
                consider(&f, route, protection_of_name(a, name), name);
        }
    }
    /* An entry point can apply a middleware that no router lists. */
    for (size_t i = 0; !has_list && i < a->n_labels; i++)
        consider(&f, route, protection_of(a->labels[i]->key), a->labels[i]->key);
    return f;
}

/* Behind a route, Traefik applies its own labels. */
static bool runs_traefik(const Swarm__V1__ServiceSpec *spec)
{
    const char *image = spec->task->container->image;
    const char *slash = strrchr(image, '/');
    const char *name = slash != NULL ? slash + 1 : image;

    return strcspn(name, ":@") == strlen("traefik") && matches("traefik*", name);
}

static bool has_labels(const Swarm__V1__Annotations *a)
{
    for (size_t i = 0; i < a->n_labels; i++) {
        if (matches("traefik.*", a->labels[i]->key))
            return true;
    }
    return false;
}

static int check_route(const Swarm__V1__Annotations *a, const struct sw_route *route,
                       struct sw_err *err)
{
    static const char *const advice[] = {
        [LOGIN] = "so it would require no login: add the option auth",
        [ADDRESS] = "so it would admit every address: add the option allow",
        [UNKNOWN] = "which may protect the service: add the option auth or allow "
                    "(allow=0.0.0.0/0,allow=::/0 admits everybody)",
    };
    const struct finding f = find(a, route);
    SW_CLEANUP(sw_free_ptr) char *what = f.what;

    if (f.protection == NONE)
        return 0;
    return sw_err_set(
        err, SW_E_INVALID,
        "the route %.150s bypasses Traefik's middleware \"%s\", %s, or move the route "
        "to Traefik's service",
        route->name, what, advice[f.protection]);
}

int traefik_check(const Swarm__V1__ServiceSpec *spec, struct sw_err *err)
{
    const Swarm__V1__Annotations *a = spec->annotations;
    const Swarm__V1__Annotations container = { .n_labels = spec->task->container->n_labels,
                                               .labels = spec->task->container->labels };
    struct sw_route route;
    struct sw_err ignored;

    /* A service can have thousands of routes, and the check of each reads all labels. */
    if (runs_traefik(spec) || !(has_labels(a) || has_labels(&container)))
        return 0;
    for (size_t i = 0; i < a->n_labels; i++) {
        if (sw_route_is_label(a->labels[i]->key) &&
            sw_route_parse(a->labels[i]->value, &route, &ignored) == 0 &&
            route.redirect[0] == '\0' &&
            (check_route(a, &route, err) < 0 || check_route(&container, &route, err) < 0))
            return err->code;
    }
    return 0;
}
