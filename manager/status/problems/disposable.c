/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/disposable.h"

#include <ctype.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/strs.h"
#include "common/rules/label.h"
#include "common/rules/service/volume.h"
#include "manager/view/service_labels.h"
#include "manager/view/status.h"
#include "manager/volume/record.h"

/* Return: the quotation mark that a shell needs around @path, which may be ""; NULL if a command cannot have it. */
static const char *quote_for(const char *path)
{
    const char *quote = "";

    for (const unsigned char *c = (const unsigned char *)path; *c != '\0'; c++) {
        if (*c < ' ' || *c == 0x7f || strchr("'\"=", *c) != NULL)
            return NULL;
        if (!isalnum(*c) && strchr("/._-", *c) == NULL)
            quote = "'";
    }
    return quote;
}

static void list_targets(const struct view *v, const struct view_service *s, struct sw_strs *out)
{
    SW_CLEANUP(sw_free_ptr) char *name = local_volume_paths_name(s->o->name);
    const Swarm__V1__Volume *paths = volume_record(v, name);
    const Swarm__V1__ContainerSpec *c = s->s->spec->task->container;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++)
        sw_strs_add(out, c->mounts[i]->target);
    for (size_t i = 0; paths != NULL && i < paths->n_image_volumes; i++) {
        if (!sw_strs_has(out, paths->image_volumes[i]))
            sw_strs_add(out, paths->image_volumes[i]);
    }
}

static bool is_tied(const struct view *v, const struct view_service *s, uint64_t slot,
                    const char *name)
{
    const Swarm__V1__VolumeCopy *home = volume_home_for(volume_record(v, name), s->s->spec, slot);

    return home != NULL && home->has_data;
}

void disposable_paths(const struct view *v, const struct view_service *s, uint64_t slot,
                      const char *name, struct sw_strs *out)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs targets = { 0 };
    const struct sw_labels labels = service_labels(s->s->spec);

    list_targets(v, s, &targets);
    for (size_t i = 0; i < targets.n; i++) {
        SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };

        local_data_at(v, s, slot, targets.v[i], &data);
        if (data.n > 0 && strcmp(data.names[0], name) == 0 && (data.flags[0] & LOCAL_WRITABLE) &&
            !sw_mount_is_declared_data(&labels, targets.v[i]))
            sw_strs_add(out, targets.v[i]);
    }
}

void disposable_advise(const struct view *v, const struct view_service *s, uint64_t slot,
                       const char *name, struct sw_buf *out)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs targets = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf paths = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf options = SW_BUF_INIT;
    const Swarm__V1__Annotations *service = s->s->spec->annotations;

    list_targets(v, s, &targets);
    for (size_t i = 0; i < targets.n; i++) {
        SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };
        const char *quote = quote_for(targets.v[i]);

        local_data_at(v, s, slot, targets.v[i], &data);
        if (data.n == 0 ||
            !(name != NULL ? strcmp(data.names[0], name) == 0 : is_tied(v, s, slot, data.names[0])))
            continue;
        if ((data.flags[0] & LOCAL_ORDINARY) || !(data.flags[0] & LOCAL_WRITABLE) || quote == NULL)
            return;
        sw_buf_printf(&paths, "%s%s", paths.len > 0 ? " and " : "", targets.v[i]);
        sw_buf_printf(&options, "--label-add %s" SW_LABEL_MOUNT "%s=disposable%s ", quote,
                      targets.v[i], quote);
    }
    if (paths.len == 0)
        return;
    sw_buf_printf(
        out, "%sif the service does not need the files in %s, run \"swarm service update %s%s\"",
        out->len > 0 ? "; " : "", sw_buf_str(&paths), sw_buf_str(&options), service->name);
    if (view_label(service, SW_LABEL_STACK) != NULL)
        sw_buf_puts(out, ", and add that to deploy.labels in its stack file");
}

void disposable_advise_waiting(const struct view *v, const struct view_task *t, struct sw_buf *out)
{
    const enum sw_task_reason reason = t != NULL ? status_reason(t->t) : SW_REASON_NONE;
    SW_CLEANUP(sw_free_ptr) char *text = sw_strdup(sw_buf_str(out));
    const char *last = strstr(text, "; " SW_TASK_LAST_RESORT);
    const size_t before = last != NULL ? (size_t)(last - text) : strlen(text);

    sw_buf_clear(out);
    sw_buf_add(out, text, before);
    if ((reason == SW_REASON_VOLUME_DOWN || reason == SW_REASON_VOLUME_MISSING ||
         reason == SW_REASON_VOLUME_NODE_REFUSES || reason == SW_REASON_VOLUME_SPLIT) &&
        t->service != NULL)
        disposable_advise(v, t->service, t->t->slot, NULL, out);
    if (out->len > before)
        sw_buf_puts(out, "; it then starts without those files");
    sw_buf_puts(out, text + before);
}
