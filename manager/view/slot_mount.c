/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/slot_mount.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/service/container_path.h"
#include "common/rules/service/volume_name.h"
#include "manager/view/label/list.h"
#include "proto/pb.h"

/* The specification had no mount there. */
#define LABEL_OF_IMAGE "swarm.image-volume"

char *slot_mount_source(const Swarm__V1__ServiceSpec *spec, const char *target)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_slot_volume_name(spec->annotations->name, target, 0);

    return sw_asprintf("%.*s{{.Task.Slot}}", (int)strlen(name) - 1, name);
}

void slot_mount_add(Swarm__V1__ServiceSpec *spec, const char *target)
{
    SW_CLEANUP(sw_free_ptr) char *source = slot_mount_source(spec, target);
    Swarm__V1__ContainerSpec *c = spec->task->container;
    Swarm__V1__Mount *m = NULL;

    for (size_t i = 0; i < c->n_mounts; i++) {
        if (sw_container_path_equal(c->mounts[i]->target, target))
            m = c->mounts[i];
    }
    if (m == NULL) {
        m = pb_new(&swarm__v1__mount__descriptor);
        m->type = SWARM__V1__MOUNT__TYPE__VOLUME;
        pb_set_string(&m->target, target);
        label_list_add(&m->n_volume_labels, &m->volume_labels, LABEL_OF_IMAGE, target);
        pb_add(&c->n_mounts, &c->mounts, m);
    }
    pb_set_string(&m->source, source);
    m->replicated = m->generated_source = true;
}

bool slot_mount_is_added(const Swarm__V1__Mount *m)
{
    return m->replicated && m->generated_source;
}

void slot_mount_remove(Swarm__V1__ContainerSpec *c, size_t i)
{
    Swarm__V1__Mount *m = c->mounts[i];

    if (m->n_volume_labels > 0 && strcmp(m->volume_labels[0]->key, LABEL_OF_IMAGE) == 0) {
        pb_free(m);
        memmove(c->mounts + i, c->mounts + i + 1, (--c->n_mounts - i) * sizeof(void *));
        return;
    }
    pb_set_string(&m->source, "");
    m->replicated = m->generated_source = false;
}

void slot_mounts_remove(Swarm__V1__ContainerSpec *c)
{
    for (size_t i = c->n_mounts; i-- > 0;) {
        if (slot_mount_is_added(c->mounts[i]))
            slot_mount_remove(c, i);
    }
}
