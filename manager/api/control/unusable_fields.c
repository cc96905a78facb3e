/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/unusable_fields.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/project/mount.h"
#include "common/rules/device.h"
#include "common/rules/endpoint_options.h"
#include "common/rules/log_driver.h"
#include "common/rules/name.h"
#include "common/rules/settings/warnings.h"
#include "proto/pb.h"

#define IGNORED "; it is ignored"

static void drop_swap(Swarm__V1__ResourceRequirements *r, struct sw_strs *out)
{
    if (r->swap_bytes == NULL ||
        (r->limits != NULL && r->limits->memory_bytes != 0 && r->swap_bytes->value >= -1))
        return;
    sw_strs_take(
        out, sw_asprintf("SwapBytes must be -1 or more and requires a memory limit: %lld" IGNORED,
                         (long long)r->swap_bytes->value));
    pb_free(sw_steal(r->swap_bytes));
}

static void drop_generic(Swarm__V1__Resources *r, struct sw_strs *out)
{
    size_t kept = 0;

    for (size_t i = 0; i < r->n_generic; i++) {
        if (r->generic[i]->count >= SW_GENERIC_ALL) {
            r->generic[kept++] = r->generic[i];
            continue;
        }
        sw_strs_take(out, sw_asprintf("generic resource %.64s: the value must not be negative, "
                                      "except -1 for all" IGNORED,
                                      r->generic[i]->kind));
        pb_free(r->generic[i]);
    }
    r->n_generic = kept;
}

static void drop_driver_opts(Swarm__V1__NetworkAttachmentSpec *at, struct sw_strs *out)
{
    size_t kept = 0;

    for (size_t i = 0; i < at->n_driver_opts; i++) {
        Swarm__V1__Label *option = at->driver_opts[i];
        struct sw_err why;

        if (sw_endpoint_option_check(option->key, option->value, &why) == 0) {
            at->driver_opts[kept++] = option;
            continue;
        }
        sw_strs_take(out, sw_asprintf("DriverOpts: %s" IGNORED, why.msg));
        pb_free(option);
    }
    at->n_driver_opts = kept;
}

/* Only for the drivers that write files: the options of the others depend on each other. */
static void drop_log_options(Swarm__V1__LogDriver *d, struct sw_strs *out)
{
    size_t kept = 0;

    if (strcmp(d->name, "json-file") != 0 && strcmp(d->name, "local") != 0)
        return;
    for (size_t i = 0; i < d->n_options; i++) {
        struct sw_log_option option = { d->options[i]->key, d->options[i]->value };
        struct sw_err why;

        if (sw_log_driver_check(d->name, &option, 1, &why) == 0) {
            d->options[kept++] = d->options[i];
            continue;
        }
        sw_strs_take(out, sw_asprintf("LogDriver.Options: %s" IGNORED, why.msg));
        pb_free(d->options[i]);
    }
    d->n_options = kept;
}

static void drop_mount_options(Swarm__V1__Mount *m, struct sw_strs *out)
{
    if (m->subpath_enabled && m->source[0] == '\0' && sw_project_mount_path(m) == NULL) {
        sw_strs_take(out,
                     sw_asprintf("mount %.100s: Subpath needs a named volume" IGNORED, m->target));
        m->subpath_enabled = false;
    }
    if (m->tmpfs_options[0] != '\0' && m->type != SWARM__V1__MOUNT__TYPE__TMPFS) {
        sw_strs_take(
            out, sw_asprintf("mount %.100s: TmpfsOptions needs the type tmpfs" IGNORED, m->target));
        pb_set_string(&m->tmpfs_options, "");
    }
}

/* Ends @text at its first control character other than a tab. Return: true if it had one. */
static bool cut_line(const char *what, char *text, struct sw_strs *out)
{
    const char *line = text;
    struct sw_err why;

    if (sw_name_lines(what, &line, 1, &why) == 0)
        return false;
    sw_strs_take(out, sw_asprintf("%s; the rest is ignored", why.msg));
    while (*text == '\t' || ((unsigned char)*text >= ' ' && *text != 0x7f))
        text++;
    *text = '\0';
    return true;
}

static void cut_lines(const char *what, char **texts, size_t *n, struct sw_strs *out)
{
    size_t kept = 0;

    for (size_t i = 0; i < *n; i++) {
        if (cut_line(what, texts[i], out) && texts[i][0] == '\0')
            sw_free(texts[i]);
        else
            texts[kept++] = texts[i];
    }
    *n = kept;
}

static void drop_all(Swarm__V1__TaskSpec *t, struct sw_strs *out)
{
    Swarm__V1__ContainerSpec *c = t->container;

    if (t->resources != NULL)
        drop_swap(t->resources, out);
    if (t->resources != NULL && t->resources->reservations != NULL)
        drop_generic(t->resources->reservations, out);
    for (size_t i = 0; i < t->n_networks; i++)
        drop_driver_opts(t->networks[i], out);
    for (size_t i = 0; i < c->n_mounts; i++)
        drop_mount_options(c->mounts[i], out);
    if (t->log_driver != NULL)
        drop_log_options(t->log_driver, out);
    (void)cut_line("host name", c->hostname, out);
    cut_lines("extra host", c->hosts, &c->n_hosts, out);
    if (c->dns == NULL)
        return;
    cut_lines("name server", c->dns->nameservers, &c->dns->n_nameservers, out);
    cut_lines("search domain", c->dns->search, &c->dns->n_search, out);
    cut_lines("resolver option", c->dns->options, &c->dns->n_options, out);
}

static bool has_same_warnings(const Swarm__V1__TaskSpec *stored, const struct sw_strs *found)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TaskSpec *copy = pb_clone(stored);
    SW_CLEANUP(sw_strs_fini) struct sw_strs before = { 0 };
    bool same;

    drop_all(copy, &before);
    same = before.n == found->n;
    for (size_t i = 0; same && i < before.n; i++)
        same = strcmp(before.v[i], found->v[i]) == 0;
    return same;
}

void unusable_fields_drop(Swarm__V1__ServiceSpec *spec, const Swarm__V1__ServiceSpec *was,
                          struct sw_strs *warnings)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TaskSpec *usable = pb_clone(spec->task);
    SW_CLEANUP(sw_strs_fini) struct sw_strs found = { 0 };

    drop_all(usable, &found);
    if (found.n == 0 || (was != NULL && has_same_warnings(was->task, &found)))
        return;
    pb_free(spec->task);
    spec->task = sw_steal(usable);
    for (size_t i = 0; warnings != NULL && i < found.n && i < SW_LABEL_WARNINGS_MAX; i++)
        sw_strs_add(warnings, found.v[i]);
}
