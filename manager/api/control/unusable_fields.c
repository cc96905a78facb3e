/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/unusable_fields.h"

#include "common/project/mount.h"
#include "common/rules/device.h"
#include "common/rules/endpoint_options.h"
#include "common/rules/name.h"
#include "manager/service/scheduler/preference.h"

static int check_resources(const Swarm__V1__ResourceRequirements *r, struct sw_err *err)
{
    if (r->swap_bytes != NULL &&
        (r->limits == NULL || r->limits->memory_bytes == 0 || r->swap_bytes->value < -1))
        return sw_err_set(err, SW_E_INVALID,
                          "SwapBytes must be -1 or more and requires a memory limit: %lld",
                          (long long)r->swap_bytes->value);
    for (size_t i = 0; r->reservations != NULL && i < r->reservations->n_generic; i++) {
        if (r->reservations->generic[i]->count < SW_GENERIC_ALL)
            return sw_err_set(
                err, SW_E_INVALID,
                "generic resource %.64s: the value must not be negative, except -1 for all",
                r->reservations->generic[i]->kind);
    }
    return 0;
}

static int check_mount(const Swarm__V1__Mount *m, struct sw_err *err)
{
    if (m->subpath_enabled && m->source[0] == '\0' && sw_project_mount_path(m) == NULL)
        return sw_err_set(err, SW_E_INVALID, "mount %.100s: Subpath needs a named volume",
                          m->target);
    if (m->tmpfs_options[0] != '\0' && m->type != SWARM__V1__MOUNT__TYPE__TMPFS)
        return sw_err_set(err, SW_E_INVALID, "mount %.100s: TmpfsOptions needs the type tmpfs",
                          m->target);
    return 0;
}

static int check_lines(const char *what, char *const *texts, size_t n, struct sw_err *err)
{
    return sw_name_lines(what, (const char *const *)texts, n, err);
}

int unusable_fields_check(const Swarm__V1__ServiceSpec *spec, struct sw_err *err)
{
    const Swarm__V1__TaskSpec *t = spec->task;
    const Swarm__V1__ContainerSpec *c = t->container;

    if (t->resources != NULL && check_resources(t->resources, err) < 0)
        return err->code;
    if (t->placement != NULL && t->placement->n_spread > PLACE_PREFERENCES_MAX)
        return sw_err_set(err, SW_E_INVALID, "a service can have at most %d placement preferences",
                          PLACE_PREFERENCES_MAX);
    for (size_t i = 0; i < t->n_networks; i++) {
        for (size_t k = 0; k < t->networks[i]->n_driver_opts; k++) {
            const Swarm__V1__Label *option = t->networks[i]->driver_opts[k];

            if (sw_endpoint_option_check(option->key, option->value, err) < 0)
                return sw_err_wrap(err, "DriverOpts");
        }
    }
    for (size_t i = 0; i < c->n_mounts; i++) {
        if (check_mount(c->mounts[i], err) < 0)
            return err->code;
    }
    if (check_lines("host name", &c->hostname, 1, err) < 0 ||
        check_lines("extra host", c->hosts, c->n_hosts, err) < 0)
        return err->code;
    if (c->dns != NULL &&
        (check_lines("name server", c->dns->nameservers, c->dns->n_nameservers, err) < 0 ||
         check_lines("search domain", c->dns->search, c->dns->n_search, err) < 0 ||
         check_lines("resolver option", c->dns->options, c->dns->n_options, err) < 0))
        return err->code;
    return 0;
}
