/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/prune/name_patterns.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/service/volume.h"
#include "common/template/service.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"
#include "proto/volume_need_limits.h"

char *volume_pattern_expand(const char *source, const Swarm__V1__ServiceSpec *spec,
                            const char *service_id, const struct view_node *node)
{
    const Swarm__V1__NodeDescription *d = node != NULL ? node->n->description : NULL;
    const bool global = mode_is_global(spec);
    const struct sw_template values = {
        .service_id = service_id,
        .service_name = spec->annotations->name,
        .node_id = node != NULL ? node->o->id : VOLUME_PATTERN_ANY,
        .node_hostname = d != NULL ? d->hostname : VOLUME_PATTERN_ANY,
        .node_os = d != NULL ? d->os : VOLUME_PATTERN_ANY,
        .node_arch = d != NULL ? d->arch : VOLUME_PATTERN_ANY,
        .task_slot = global && node != NULL ? node->o->id : VOLUME_PATTERN_ANY,
        .labels = spec->annotations->labels,
        .n_labels = spec->annotations->n_labels,
    };
    struct sw_err ignored;
    char *pattern = NULL;

    return sw_template_expand(source, &values, &pattern, &ignored) == 0 ? pattern : NULL;
}

/* Return: NULL if @m has none. */
static char *pattern_of(const Swarm__V1__Service *s, const Swarm__V1__ServiceSpec *spec,
                        const Swarm__V1__Mount *m, const struct view_node *node)
{
    char id[SW_ID_CHARS + 1] = "";

    if (m->type != SWARM__V1__MOUNT__TYPE__VOLUME || m->source[0] == '\0')
        return NULL;
    if (strstr(m->source, "{{") == NULL)
        return sw_strdup(m->source);
    if (s->meta->id.len == SW_ID_BYTES)
        sw_id_format((const struct sw_id *)s->meta->id.data, id);
    return volume_pattern_expand(m->source, spec, id, node);
}

/* A declaration in the current specification also holds for the previous one. */
static void collect(const Swarm__V1__Service *s, const Swarm__V1__ServiceSpec *spec,
                    const struct view_node *node, struct sw_strs *disposable, struct sw_strs *out)
{
    const Swarm__V1__ContainerSpec *c =
        spec != NULL && spec->task != NULL && spec->annotations != NULL ? spec->task->container
                                                                        : NULL;
    const struct sw_labels labels = service_labels(c != NULL ? spec : NULL);

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        SW_CLEANUP(sw_free_ptr) char *pattern = pattern_of(s, spec, c->mounts[i], node);

        if (pattern == NULL || strlen(pattern) > OWN_VOLUME_NAME_MAX)
            continue;
        if (sw_mount_use(&labels, c->mounts[i]->target) == SW_MOUNT_DISPOSABLE)
            sw_strs_add(disposable, pattern);
        else if (spec == s->spec || !sw_strs_has(disposable, pattern))
            sw_strs_insert(out, pattern);
    }
}

void volume_patterns_of(const Swarm__V1__Service *s, const struct view_node *node,
                        struct sw_strs *out)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs disposable = { 0 };

    if (s == NULL)
        return;
    collect(s, s->spec, node, &disposable, out);
    collect(s, s->previous_spec, node, &disposable, out);
}

/* The slot has the same number in each place, so the lengths give its number of digits. */
bool volume_pattern_matches(const char *pattern, const char *name)
{
    size_t literal = 0, slots = 0, digits;

    for (const char *p = pattern; *p != '\0'; p++) {
        slots += *p == VOLUME_PATTERN_ANY[0];
        literal += *p != VOLUME_PATTERN_ANY[0];
    }
    if (slots == 0 || strlen(name) < literal + slots)
        return strcmp(pattern, name) == 0;
    digits = (strlen(name) - literal) / slots;
    for (const char *p = pattern; *p != '\0'; p++) {
        if (*p == VOLUME_PATTERN_ANY[0] ? strspn(name, "0123456789") < digits : *name != *p)
            return false;
        name += *p == VOLUME_PATTERN_ANY[0] ? digits : 1;
    }
    return *name == '\0';
}
