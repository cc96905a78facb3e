/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/stackfile/printed.h"

#include <string.h>

#include "cli/base/text.h"
#include "cli/schema/schema.h"
#include "cli/spec/ports.h"

#define RANGE_MAX 1024 /* published ports for one target; more are refused by the schema */

static void drop(struct yn *map, const char *key, struct strv *ignored)
{
    if (yn_get(map, key) != NULL)
        sw_strs_insert(ignored, key);
    yn_del(map, key);
}

/* Removes every key below @n that the schema marks as STACK_DROPPED. */
static void drop_compose_keys(struct yn *n, const struct schema *s, struct strv *ignored)
{
    for (size_t i = n->n; i-- > 0;) {
        const struct schema child = schema_child(s, n->items[i].key, COMPOSE_FILE);

        if ((child.stack.flags & STACK_DROPPED) != 0)
            drop(n, n->items[i].key, ignored);
        else
            drop_compose_keys(n->items[i].value, &child, ignored);
    }
}

/* In a compose project each replica takes one port of a published range. A service publishes all of
 * them. */
static void expand_port_ranges(struct yn *ports)
{
    for (size_t i = yn_is(ports, YN_SEQ) ? ports->n : 0; i-- > 0;) {
        struct yn *port = ports->items[i].value;
        const char *range = yn_text(yn_get(port, "published"));
        struct sw_err ignored;
        int from, to;

        if (strchr(range, '-') == NULL || ports_range(range, &from, &to, &ignored) < 0 ||
            to - from >= RANGE_MAX)
            continue;
        yn_set(port, "published", yn_int(from, port));
        while (from++ < to) {
            struct yn *next = yn_copy(port);

            yn_set(next, "published", yn_int(from, port));
            yn_append(ports, next);
        }
    }
}

static void adapt_service(struct yn *service, const char *project, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *built_image = cli_printf("%s-%s", project, name);
    const struct yn *volumes = yn_get(service, "volumes");

    for (const struct schema *m = schema_service; m->key != NULL; m++) {
        SW_CLEANUP(yn_free_ptr)
        struct yn *value = m->stack.moved_to != NULL ? yn_take(service, m->key) : NULL;

        if (value != NULL)
            yn_set_default(service, m->stack.moved_to, value);
    }
    for (size_t i = 0; volumes != NULL && i < volumes->n; i++) {
        if (strcmp(yn_text(yn_get(volumes->items[i].value, "type")), "volume") == 0)
            yn_del(volumes->items[i].value, "bind"); /* left by "name:/path:z" */
    }
    expand_port_ranges(yn_get(service, "ports"));
    if (yn_get(service, "build") != NULL && yn_get(service, "image") == NULL)
        yn_set(service, "image", yn_string(built_image, service));
}

void printed_adapt(struct yn *root, struct strv *ignored)
{
    const struct yn *services = yn_get(root, "services");
    const struct yn *networks = yn_get(root, "networks");
    const char *project = yn_text(yn_get(root, "name"));

    if (*project == '\0' || !yn_is(services, YN_MAP))
        return;
    drop_compose_keys(root, &schema_root, ignored);
    for (size_t i = 0; i < services->n; i++)
        adapt_service(services->items[i].value, project, services->items[i].key);
    for (size_t i = 0; networks != NULL && i < networks->n; i++) {
        /* Without its driver, a bridge network becomes an overlay network. */
        if (strcmp(yn_text(yn_get(networks->items[i].value, "driver")), "bridge") == 0) {
            drop(networks->items[i].value, "driver", ignored);
            drop(networks->items[i].value, "driver_opts", ignored);
        }
    }
}
