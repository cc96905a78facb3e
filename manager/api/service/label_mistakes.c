/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/service/label_mistakes.h"

#include <stdio.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/rules/label.h"
#include "common/rules/limit.h"
#include "common/rules/service/backup_mount.h"
#include "common/rules/service/container_path.h"
#include "common/rules/service/cron.h"
#include "common/rules/service/exclusive.h"
#include "common/rules/service/volume.h"
#include "common/rules/settings/mistakes.h"
#include "common/rules/shown_text.h"
#include "manager/api/control/label_settings.h"
#include "manager/https/policy/labels.h"
#include "manager/service/exclusive/labels.h"
#include "manager/view/service_labels.h"
#include "proto/data_mount.h"
#include "proto/pb.h"

struct found {
    const Swarm__V1__Annotations *given, *stored;
    struct sw_buf *out;
};

static struct sw_label label_at(const void *source, size_t i)
{
    Swarm__V1__Label *const *v = source;

    return (struct sw_label){ v[i]->key, v[i]->value };
}

static struct sw_labels labels_of(Swarm__V1__Label *const *v, size_t n)
{
    return (struct sw_labels){ .n = n, .at = label_at, .source = v };
}

static void check_container(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__ContainerSpec *was,
                            struct sw_buf *out)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;
    const struct sw_labels service = service_labels(spec);
    struct sw_labels given = labels_of(c->labels, c->n_labels);
    struct sw_labels stored = labels_of(was->labels, was->n_labels);
    struct sw_label_check check = { sw_label_append, out, &stored, &service };

    sw_labels_check(&given, SW_ON_CONTAINER, &check);
    check.parent = NULL;
    for (size_t i = 0; i < c->n_mounts; i++) {
        given = labels_of(c->mounts[i]->volume_labels, c->mounts[i]->n_volume_labels);
        stored.n = 0;
        for (size_t k = 0; given.n > 0 && k < was->n_mounts; k++) {
            if (strcmp(was->mounts[k]->target, c->mounts[i]->target) == 0)
                stored = labels_of(was->mounts[k]->volume_labels, was->mounts[k]->n_volume_labels);
        }
        sw_labels_check(&given, SW_ON_VOLUME, &check);
    }
}

/* These depend on the rest of the service or on the cluster, so an unchanged label is not refused. */
static void report_if_changed(void *arg, const char *key, const char *why)
{
    const struct found *f = arg;
    const char *given = view_label(f->given, key), *stored = view_label(f->stored, key);
    char text[SW_ERR_MSG_MAX];

    if (stored != NULL && strcmp(stored, given) == 0)
        return;
    (void)snprintf(text, sizeof(text), "label %.80s: %.400s", key, why);
    sw_shown_text(text, sizeof(text));
    sw_label_append(f->out, key, text);
}

static bool names_no_port(const char *key, const Swarm__V1__EndpointSpec *e)
{
    char own[sizeof(SW_LABEL_HOST_IP ".4294967295")];

    if (strncmp(key, SW_LABEL_HOST_IP ".", strlen(SW_LABEL_HOST_IP ".")) != 0)
        return false;
    for (size_t i = 0; e != NULL && i < e->n_ports; i++) {
        (void)snprintf(own, sizeof(own), SW_LABEL_HOST_IP ".%u", e->ports[i]->published);
        if (e->ports[i]->published != 0 && strcmp(own, key) == 0)
            return false;
    }
    return true;
}

/* Return: why @key, if it is a label swarm.mount.PATH of @spec, has no effect; otherwise NULL. */
static const char *mount_label_mistake(const Swarm__V1__ServiceSpec *spec, const char *key)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;
    const struct sw_labels labels = service_labels(spec);
    bool is_host_path = false;
    const char *target;

    if (strncmp(key, SW_LABEL_MOUNT "/", strlen(SW_LABEL_MOUNT "/")) != 0 ||
        view_label(spec->annotations, key) == NULL)
        return NULL;
    for (size_t i = 0; i < SW_MIN(c->n_mounts, SW_MOUNTS_MAX); i++) {
        const Swarm__V1__Mount *m = c->mounts[i];
        const char *path = data_mount_host_path(m);

        is_host_path |= path != NULL && sw_mount_label_is_for(key, path);
        if (!sw_mount_label_is_for(key, m->target))
            continue;
        if (m->type != SWARM__V1__MOUNT__TYPE__BIND ||
            !sw_mount_asks_for_backup(&labels, m->target))
            return NULL;
        if (m->read_only)
            return "a read-only bind mount is not backed up; make it writable, or remove the label";
        return path == NULL ? "a path of the system is not backed up; mount another directory, or "
                              "remove the label"
                            : NULL;
    }
    if (is_host_path)
        return "must end with the path in the container, not the one on the host";
    target = key + strlen(SW_LABEL_MOUNT);
    /* The path may be a VOLUME of the image, and no data is lost if it is not. */
    if (sw_setting_value(key, view_label(spec->annotations, key)) == SW_MOUNT_DISPOSABLE ||
        sw_mount_follows_image(&labels, target))
        return NULL;
    /* Only the label can make a VOLUME at such a path data. */
    if (sw_container_path_is_temporary(target) &&
        sw_setting_value(key, view_label(spec->annotations, key)) == SW_MOUNT_DATA)
        return NULL;
    return "matches no mount; correct the path, mount a volume there, or remove the label";
}

static void check_mount_labels(const Swarm__V1__ServiceSpec *spec,
                               const Swarm__V1__ServiceSpec *kept, struct sw_buf *out)
{
    for (size_t i = 0; i < spec->annotations->n_labels; i++) {
        const char *key = spec->annotations->labels[i]->key;
        const char *why = mount_label_mistake(spec, key);

        if (why != NULL && (kept == NULL || mount_label_mistake(kept, key) == NULL))
            report_if_changed(&(struct found){ spec->annotations, NULL, out }, key, why);
    }
}

static void check_effects(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                          const struct sw_labels *labels, struct found *f)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs routes = { 0 };
    struct sw_label_err ignored;
    struct route_label route = { 0 };
    struct sw_cron cron;

    for (size_t i = 0; i < f->given->n_labels; i++) {
        if (names_no_port(f->given->labels[i]->key, spec->endpoint))
            report_if_changed(f, f->given->labels[i]->key,
                              "must end with a published port of the service");
    }
    if (sw_cron_parse(labels, &cron, &ignored) == 0 && cron.zone_name[0] != '\0' &&
        spec->time_zone == NULL)
        report_if_changed(f, cron.zone_key,
                          "the leader's tzdata has no such time zone (old names such as US/Eastern "
                          "may need the package tzdata-legacy)");
    if (exclusive_lease_is_unused(v, spec))
        report_if_changed(f, SW_LABEL_EXCLUSIVE_LEASE, "needs " SW_LABEL_EXCLUSIVE "=true");
    while (route_label_next(v, spec, &route)) {
        if (route.invalid.code == 0 && sw_strs_has(&routes, route.route.name))
            report_if_changed(f, route.key, "another label has the same host and path; remove one");
        else if (route.invalid.code == 0)
            sw_strs_add(&routes, route.route.name);
        if (route.invalid.code == SW_E_UNSUPPORTED && route.closed_by == NULL)
            report_if_changed(f, route.key, route.invalid.msg);
    }
}

void label_mistakes_find(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                         const Swarm__V1__ServiceSpec *was, bool preview, struct sw_buf *out)
{
    static const Swarm__V1__ContainerSpec none = SWARM__V1__CONTAINER_SPEC__INIT;
    const Swarm__V1__ServiceSpec *kept = preview ? NULL : was;
    const struct sw_labels stored = service_labels(kept);
    struct sw_labels labels = service_labels(spec);
    struct found f = { spec->annotations, kept != NULL ? kept->annotations : NULL, out };

    if (was != NULL) /* an update may leave out the mode, and cannot change it */
        labels.mode = service_labels(was).mode;
    sw_labels_check(&labels, SW_ON_SERVICE,
                    &(struct sw_label_check){ sw_label_append, out, &stored, NULL });
    check_container(spec, kept != NULL ? kept->task->container : &none, out);
    if (spec->annotations == NULL)
        return;
    check_effects(v, spec, &labels, &f);
    check_mount_labels(spec, kept, out);
    if (!preview) /* the deploy may change the other services first */
        label_settings_find_cycles(v, spec, was, out);
}
