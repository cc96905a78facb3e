/* SPDX-License-Identifier: Apache-2.0
 * own_volume.c - the remedies that give a service a volume of its own, in place of one that others keep using. */
#include <inttypes.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/name.h"
#include "common/rules/service/volume_name.h"
#include "manager/storage/check/parts.h"
#include "manager/volume/replicated/record.h"
#include "proto/data_mount.h"

/* The volume of a relative mount is named after its path, so both get the same suffix. Return: false if that does not
 * hold for @m. */
static bool can_add_suffix(const Swarm__V1__Mount *m)
{
    const char *path = check_project_path(m);

    return path == NULL ||
           (path[strlen(path) - (*path != '\0')] != '.' && check_is_plain(path) &&
            strlen(m->source) + 8 < SW_VOLUME_PATH_NAME_MAX && strstr(m->source, "__x") == NULL);
}

/* Appends what the user must change for @m to mount the volume @own. */
static void put_edit(struct sw_buf *out, const Swarm__V1__Mount *m, const char *own,
                     const char *place)
{
    const char *path = check_project_path(m);

    if (path == NULL)
        sw_buf_printf(out, "change the volume's name to %s %s", own, place);
    else
        sw_buf_printf(out, "replace %s with %s%s %s, copy the project's files there if it has any",
                      path, path, own + strlen(m->source), place);
}

void check_put_own_volume(struct sw_buf *out, const struct view *v, const struct check_service *s,
                          const Swarm__V1__Mount *m, const char *name, const char *place)
{
    const Swarm__V1__ReplicatedVolume *replicated = replicated_volume_find(v, m->source);
    const char *base = check_project_path(m) != NULL ? m->source : name;
    SW_CLEANUP(sw_free_ptr) char *own = sw_strdup(base);
    SW_CLEANUP(sw_buf_fini) struct sw_buf create = SW_BUF_INIT;
    const uint64_t from = source_data_node(v, m->source, NULL);
    const struct view_node *to = check_node_for(v, s->spec, from);
    struct sw_err ignored;

    if (m->type != SWARM__V1__MOUNT__TYPE__VOLUME || !can_add_suffix(m)) {
        sw_buf_printf(out, "\n  To start empty, mount another directory at %s %s", m->target,
                      place);
        return;
    }
    for (unsigned n = 2;
         strcmp(own, m->source) == 0 || volume_record(v, own) != NULL || source_exists(v, own);
         n++) {
        sw_free(own);
        own = sw_asprintf("%s-%u", base, n);
    }
    /* No command can create a directory on a server, nor a volume for each slot. */
    if ((!m->replicated && data_mount_kind(m) != DATA_MOUNT_NAMED) ||
        sw_name_volume(own, &ignored) < 0) {
        sw_buf_puts(out, "\n  To start empty, ");
        put_edit(out, m, own, place);
        if (data_mount_option(m, "device")[0] != '\0')
            sw_buf_puts(out, ", and its option \"device\" to an empty directory");
        return;
    }
    sw_buf_printf(&create, "swarm volume create %s", m->replicated ? "--driver replicated " : "");
    if (m->replicated && replicated != NULL && !replicated->grows)
        sw_buf_printf(&create, "--opt size=%" PRIu64 "M ", replicated->size_bytes >> 20);
    else if (m->replicated && data_mount_option(m, "size")[0] != '\0')
        sw_buf_printf(&create, "--opt size=%s ", data_mount_option(m, "size"));
    sw_buf_puts(&create, own);
    if (from != 0 && to != NULL) {
        sw_buf_puts(out, "\n  To continue with a copy of the data, ");
        put_edit(out, m, own, place);
        if (m->replicated)
            sw_buf_printf(out, ", and run: %s && swarm volume export %s | swarm volume import %s",
                          sw_buf_str(&create), m->source, own);
        else
            sw_buf_printf(out, ", and run: swarm volume export %s/%s | swarm volume import %s/%s",
                          check_node_word(v, from), m->source, check_node_word(v, to->o->key), own);
    }
    sw_buf_puts(out, "\n  To start empty, ");
    put_edit(out, m, own, place);
    sw_buf_printf(out, ", and run: %s", sw_buf_str(&create));
}
