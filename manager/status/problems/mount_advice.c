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

#define PATH_CHARS_MAX 120
#define NAME_CHARS_MAX 40

static bool is_plain(const char *path)
{
    for (const char *c = path; *c != '\0'; c++) {
        if (!isalnum((unsigned char)*c) && strchr("/._-", *c) == NULL)
            return false;
    }
    return path[0] == '/' && strlen(path) <= PATH_CHARS_MAX;
}

static bool mounts_volume(const Swarm__V1__ServiceSpec *spec, const char *name)
{
    const Swarm__V1__ContainerSpec *c = spec->task != NULL ? spec->task->container : NULL;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (strcmp(c->mounts[i]->source, name) == 0)
            return true;
    }
    return false;
}

/* The name of the service and the last part of the path. */
static void name_volume(const Swarm__V1__ServiceSpec *spec, const char *path, struct sw_buf *name)
{
    size_t end = strlen(path);
    size_t start;

    while (end > 0 && path[end - 1] == '/')
        end--;
    for (start = end; start > 0 && path[start - 1] != '/';)
        start--;
    sw_buf_printf(name, "%s-%.*s", spec->annotations != NULL ? spec->annotations->name : "service",
                  (int)SW_MIN(end - start, (size_t)NAME_CHARS_MAX), path + start);
    if (mounts_volume(spec, sw_buf_str(name)))
        sw_buf_puts(name, "-2");
}

void mount_advice_describe(const Swarm__V1__ServiceSpec *spec, const char *target,
                           struct sw_buf *out)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf name = SW_BUF_INIT;
    const char *path = is_plain(target) ? target : "PATH";
    const char *stack = view_label(spec->annotations, SW_LABEL_STACK);
    const char *volume;

    name_volume(spec, is_plain(target) ? target : "data", &name);
    volume = sw_buf_str(&name);
    if (stack != NULL && strncmp(volume, stack, strlen(stack)) == 0 && volume[strlen(stack)] == '_')
        sw_buf_printf(out, "add the volume \"%s:%s\"", volume + strlen(stack) + 1, path);
    else
        sw_buf_printf(out, "add the mount \"source=%s,target=%s\"", volume, path);
    /* Replicas on one node would share the directory. */
    if (mode_is_replicated(spec) && spec->replicated != NULL && spec->replicated->replicas > 1)
        sw_buf_puts(out, " with {{.Task.Slot}} in the volume's name");
    sw_buf_printf(out, ", or the service label \"" SW_LABEL_MOUNT "%s=disposable\"", path);
}
