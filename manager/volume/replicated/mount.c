/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/replicated/mount.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/rules/plugin_name.h"
#include "common/rules/task_status.h"
#include "manager/view/description.h"
#include "manager/view/node/argument.h"
#include "manager/view/predicates.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/tasks.h"

bool replicated_mount_names_driver(const Swarm__V1__Mount *m)
{
    return strcmp(m->volume_driver, REPLICATED_DRIVER) == 0;
}

bool replicated_mount_plugin_exists(const struct view *v)
{
    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const Swarm__V1__Node *n = sw_list_entry(l, struct view_object, link)->msg;

        if (description_has_volume_plugin(n->description, REPLICATED_DRIVER))
            return true;
        for (size_t i = 0; n->description != NULL && i < n->description->n_volumes; i++) {
            if (sw_plugin_name_equal(n->description->volumes[i]->driver, REPLICATED_DRIVER))
                return true;
        }
    }
    return false;
}

/* The name must be valid for every slot, and a new service has no id yet. */
static bool has_lasting_name(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__Mount *m)
{
    SW_CLEANUP(sw_free_ptr)
    char *name =
        replicated_mount_name(m, spec->annotations, "0000000000000000000000000", UINT32_MAX);

    return name != NULL;
}

int replicated_mount_check(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__Mount *m,
                           struct sw_err *err)
{
    uint64_t size;

    if (mode_is_global(spec))
        return sw_err_set(err, SW_E_INVALID, "a global service can't use a replicated volume");
    if (!has_lasting_name(spec, m))
        return sw_err_set(
            err, SW_E_INVALID,
            "a replicated volume needs a valid name that does not depend on the task's "
            "ID or node");
    return replicated_volume_parse_options(m->volume_driver_opts, m->n_volume_driver_opts, &size,
                                           err);
}

bool replicated_source_yields(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                              const char *source, const char *name)
{
    const struct view_object *s = view_by_name(v, VIEW_SERVICE, spec->annotations->name);
    const Swarm__V1__Mount m = { .source = (char *)(uintptr_t)source };
    const size_t n_literal = strcspn(source, "{");

    if (source[n_literal] == '\0' || strncmp(source, name, n_literal) != 0)
        return strcmp(source, name) == 0;
    /* The slot is one of the numbers in the name, if the template has it at all. */
    for (const char *at = name + n_literal; *at != '\0'; at++) {
        SW_CLEANUP(sw_free_ptr) char *own = NULL;
        const char *digits = at;
        uint64_t slot = 0;

        if (sw_uint_scan(&digits, 10, &slot) < 0 && at[1] != '\0')
            continue;
        own = replicated_mount_name(&m, spec->annotations, s != NULL ? s->id : NULL, slot);
        if (own != NULL && strcmp(own, name) == 0)
            return true;
    }
    return false;
}

bool replicated_source_exists(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                              const char *source)
{
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(v, source);

    if (strstr(source, "{{") == NULL)
        return record != NULL && record->to_local == 0;
    replicated_volume_each(r, v)
    {
        if (replicated_volume_of(v, r)->to_local == 0 &&
            replicated_source_yields(v, spec, source, r->name))
            return true;
    }
    return false;
}

int replicated_source_check_copy(const struct view *v, const char *name,
                                 const struct view_node *holder, struct sw_err *err)
{
    const Swarm__V1__VolumeCopy *home = replicated_volume_local_data(v, name);
    const Swarm__V1__VolumeCopy *own = volume_copy_on(volume_record(v, name), holder->o->key);

    if (home != NULL ? home == own : own == NULL || !own->outdated)
        return 0;
    return sw_err_set(err, SW_E_PRECONDITION,
                      "the copy on %s may not have the latest data\n"
                      "  To continue with it anyway, run: swarm volume use %s/%s",
                      view_node_name(holder), node_argument(v, holder), name);
}

bool replicated_mount_explain_invalid(const struct view *v, const struct view_task *t,
                                      struct sw_buf *why)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(t, NULL);
    const Swarm__V1__ContainerSpec *c = spec != NULL ? spec->container : NULL;
    struct sw_err err;

    for (size_t i = 0; t->service != NULL && c != NULL && i < c->n_mounts; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];

        if (m->replicated || m->type != SWARM__V1__MOUNT__TYPE__VOLUME ||
            !replicated_mount_names_driver(m) ||
            replicated_mount_check(t->service->s->spec, m, &err) == 0)
            continue;
        if (replicated_mount_plugin_exists(v))
            return false;
        sw_buf_printf(why, SW_TASK_WAIT_REPLICA "%.200s: %s",
                      m->source[0] != '\0' ? m->source : m->target, err.msg);
        return true;
    }
    return false;
}
