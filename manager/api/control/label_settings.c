/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/label_settings.h"

#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/rules/label.h"
#include "common/rules/service/depends_on.h"
#include "common/rules/settings/mistakes.h"
#include "manager/service/scheduler/policy/affinity_names.h"
#include "manager/view/label/list.h"
#include "manager/view/service_labels.h"
#include "proto/pb.h"

/* A service that the breadth-first search has reached. The first one is the service to check. */
struct visit {
    const Swarm__V1__ServiceSpec *spec;
    size_t from; /* the index of the service that depends on it */
};

static int describe(const struct visit *visits, size_t last, struct sw_err *err)
{
    const char *name = visits[0].spec->annotations->name;
    SW_CLEANUP(sw_free_ptr) char *path = sw_strdup(name);

    for (size_t i = last; i != 0; i = visits[i].from) {
        char *longer = sw_asprintf("%s -> %.400s", visits[i].spec->annotations->name, path);

        sw_free(path);
        path = longer;
    }
    return sw_err_set(err, SW_E_INVALID,
                      "label " SW_LABEL_DEPENDS_ON ": dependency cycle: %.63s -> %.350s", name,
                      path);
}

static int search(const struct view *v, const Swarm__V1__ServiceSpec *spec, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    struct visit *visits = sw_calloc(view_count(v, VIEW_SERVICE) + 1, sizeof(*visits));
    SW_CLEANUP(sw_map_fini) struct sw_map seen = { 0 };
    size_t n = 1;

    visits[0].spec = spec;
    for (size_t i = 0; i < n; i++) {
        struct sw_labels labels = service_labels(visits[i].spec);
        struct sw_dependencies all;
        struct sw_label_err ignored;

        (void)sw_dependencies_parse(&labels, &all, &ignored);
        for (size_t k = 0; k < all.n; k++) {
            struct view_object *o = view_by_name(v, VIEW_SERVICE, all.v[k].service);

            if (strcasecmp(all.v[k].service, spec->annotations->name) == 0)
                return describe(visits, i, err);
            if (o == NULL || sw_map_get(&seen, o->key) != NULL)
                continue;
            sw_map_set(&seen, o->key, o);
            visits[n++] = (struct visit){ view_as_service(o)->s->spec, i };
        }
    }
    return 0;
}

int dependency_cycle_check(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                           struct sw_err *err)
{
    const char *next = view_label(spec->annotations, SW_LABEL_DEPENDS_ON);
    const struct view_object *o =
        next != NULL ? view_by_name(v, VIEW_SERVICE, spec->annotations->name) : NULL;
    const char *stored =
        o != NULL ? view_label(view_annotations(o->kind, o->msg), SW_LABEL_DEPENDS_ON) : NULL;

    if (next == NULL || (stored != NULL && strcmp(stored, next) == 0))
        return 0;
    return search(v, spec, err);
}

/* An unchanged label is not checked, so that an update never removes one that is stored. */
static int check_affinity(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                          const Swarm__V1__ServiceSpec *was, struct sw_err *err)
{
    const char *next = view_label(spec->annotations, SW_LABEL_AFFINITY);
    const char *stored = view_label(was != NULL ? was->annotations : NULL, SW_LABEL_AFFINITY);
    const char *follower;

    if (next == NULL || (stored != NULL && strcmp(next, stored) == 0))
        return 0;
    follower = affinity_names_follower(v, spec, spec->annotations->name);
    if (follower == NULL)
        return 0;
    return sw_err_set(err, SW_E_INVALID,
                      "label " SW_LABEL_AFFINITY
                      ": forms a cycle, because service %s has an affinity to %s",
                      follower, spec->annotations->name);
}

void label_settings_drop_cycles(const struct view *v, Swarm__V1__ServiceSpec *spec,
                                const Swarm__V1__ServiceSpec *was)
{
    struct sw_err why;

    if (dependency_cycle_check(v, spec, &why) == SW_E_INVALID)
        label_list_remove(spec->annotations, SW_LABEL_DEPENDS_ON);
    if (check_affinity(v, spec, was, &why) == SW_E_INVALID)
        label_list_remove(spec->annotations, SW_LABEL_AFFINITY);
}

void label_settings_find_cycles(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                const Swarm__V1__ServiceSpec *was, struct sw_buf *lines)
{
    struct sw_err why;

    if (dependency_cycle_check(v, spec, &why) == SW_E_INVALID)
        sw_label_append(lines, SW_LABEL_DEPENDS_ON, why.msg);
    if (check_affinity(v, spec, was, &why) == SW_E_INVALID)
        sw_label_append(lines, SW_LABEL_AFFINITY, why.msg);
}
