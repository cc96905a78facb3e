/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/mount_advice.h"

#include <ctype.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/label.h"
#include "common/rules/service/volume.h"
#include "manager/view/predicates.h"
#include "manager/view/view.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/record.h"

#define PATH_CHARS_MAX 120
#define NAME_CHARS_MAX 40
#define SLOTS_MAX      1000

static bool is_plain(const char *path)
{
    for (const char *c = path; *c != '\0'; c++) {
        if (!isalnum((unsigned char)*c) && strchr("/._-", *c) == NULL)
            return false;
    }
    return path[0] == '/' && strlen(path) <= PATH_CHARS_MAX;
}

bool mount_advice_has_slots(const Swarm__V1__ServiceSpec *spec)
{
    return mode_is_replicated(spec) && mode_replicas(spec) > 1;
}

/* True if @spec mounts the volume @name, or volumes that have a slot appended to it. */
static bool mounts_volume(const Swarm__V1__ServiceSpec *spec, const char *name)
{
    const Swarm__V1__ContainerSpec *c = spec->task != NULL ? spec->task->container : NULL;
    const size_t len = strlen(name);

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        const char *source = c->mounts[i]->source;

        if (strncmp(source, name, len) == 0 && (source[len] == '\0' || source[len] == '-'))
            return true;
    }
    return false;
}

/* A volume that merely exists does not count, because obeying the advice begins with its import. */
static bool has_other_user(const struct view *v, const char *name, const char *service)
{
    const Swarm__V1__Volume *record = volume_record(v, name);

    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];
        const size_t own = volume_users_find(copy->users, copy->n_users, service) != NULL;

        if (copy->n_users > own)
            return true;
    }
    return replicated_volume_find(v, name) != NULL;
}

static bool is_used_by_others(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                              const char *name)
{
    const char *service = spec->annotations != NULL ? spec->annotations->name : "";

    if (!mount_advice_has_slots(spec))
        return has_other_user(v, name, service);
    for (unsigned slot = 1; slot <= mode_replicas(spec) && slot <= SLOTS_MAX; slot++) {
        SW_CLEANUP(sw_free_ptr) char *of_slot = sw_asprintf("%s-%u", name, slot);

        if (has_other_user(v, of_slot, service))
            return true;
    }
    return false;
}

/* Return: the name of the service and the last part of the path, which is added to @advised. */
static const char *name_volume(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                               const char *path, struct sw_strs *advised)
{
    SW_CLEANUP(sw_free_ptr) char *base = NULL;
    size_t end = strlen(path);
    size_t start;
    char *name;

    while (end > 0 && path[end - 1] == '/')
        end--;
    for (start = end; start > 0 && path[start - 1] != '/';)
        start--;
    base = sw_asprintf("%s-%.*s", spec->annotations != NULL ? spec->annotations->name : "service",
                       (int)SW_MIN(end - start, (size_t)NAME_CHARS_MAX), path + start);
    name = sw_strdup(base);
    for (unsigned n = 2; mounts_volume(spec, name) || sw_strs_has(advised, name) ||
                         is_used_by_others(v, spec, name);
         n++) {
        sw_free(name);
        name = sw_asprintf("%s-%u", base, n);
    }
    sw_strs_take(advised, name);
    return name;
}

const char *mount_advice_describe(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                  const char *target, struct sw_strs *advised, struct sw_buf *out)
{
    const char *path = is_plain(target) ? target : "PATH";
    const char *stack = view_label(spec->annotations, SW_LABEL_STACK);
    const char *volume = name_volume(v, spec, is_plain(target) ? target : "data", advised);
    const bool has_slots = mount_advice_has_slots(spec);

    if (stack == NULL || strncmp(volume, stack, strlen(stack)) != 0 || volume[strlen(stack)] != '_')
        sw_buf_printf(out, "add the mount \"source=%s%s,target=%s\"", volume,
                      has_slots ? "-{{.Task.Slot}}" : "", path);
    else if (has_slots) /* the key of a volume in a stack file cannot have a template */
        sw_buf_printf(out,
                      "run each replica as a separate service and add the volume \"%s-SLOT:%s\"",
                      volume + strlen(stack) + 1, path);
    else
        sw_buf_printf(out, "add the volume \"%s:%s\"", volume + strlen(stack) + 1, path);
    sw_buf_printf(out, ", or the service label \"" SW_LABEL_MOUNT "%s=disposable\"", path);
    return volume;
}
