/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/worker/devices.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/cluster/worker/resources.h"
#include "common/base/alloc.h"
#include "common/log/log.h"
#include "common/rules/device.h"
#include "proto/pb.h"

struct lookup {
    const struct node_devices *node;
    struct cdi_registry *cdi; /* NULL until it is needed */
};

static void lookup_fini(struct lookup *l)
{
    cdi_free(l->cdi);
}

static int load_cdi(struct lookup *l, struct sw_err *err)
{
    return l->cdi != NULL ? 0 : cdi_load(&l->cdi, &l->node->cdi_dirs, err);
}

/* @out: a path or a qualified CDI name, borrowed from @g or @l; NULL if @g is no device. */
static int device_of(struct lookup *l, const Swarm__V1__GenericResource *g, const char **out,
                     struct sw_err *err)
{
    *out = g->value[0] == '/' || sw_device_is_cdi(g->value) ? g->value : NULL;
    if (*out != NULL || g->value[0] == '\0' || strcasestr(g->kind, "gpu") == NULL)
        return 0;
    if (load_cdi(l, err) < 0)
        return err->code;
    *out = cdi_find_gpu(l->cdi, g->value);
    return 0;
}

/* ---- scheduled devices ----------------------------------------------------------------------- */

static void add_path(Swarm__V1__HostOptions *o, const char *path)
{
    Swarm__V1__ContainerDevice *d;

    for (size_t i = 0; i < o->n_devices; i++) {
        if (strcmp(o->devices[i]->source, path) == 0)
            return; /* the service has chosen its target and permissions */
    }
    d = pb_new(&swarm__v1__container_device__descriptor);
    pb_set_string(&d->source, path);
    pb_set_string(&d->target, path);
    pb_set_string(&d->permissions, "rwm");
    pb_add(&o->n_devices, &o->devices, d);
}

static void add_device(Swarm__V1__ContainerSpec *c, const char *device)
{
    if (c->host_options == NULL)
        c->host_options = pb_new(&swarm__v1__host_options__descriptor);
    if (device[0] == '/')
        add_path(c->host_options, device);
    else
        pb_add(&c->host_options->n_cdi_devices, &c->host_options->cdi_devices, sw_strdup(device));
}

int devices_add_scheduled(Swarm__V1__ContainerSpec *c, const Swarm__V1__AssignedTask *t,
                          const struct node_devices *node, struct sw_err *err)
{
    SW_CLEANUP(lookup_fini) struct lookup l = { node, NULL };

    for (size_t i = 0; i < t->n_generic; i++) {
        const Swarm__V1__GenericResource *g = t->generic[i];
        const char *device;

        if (!resources_have(node->offered->generic, node->offered->n_generic, g))
            return sw_err_set(err, SW_E_INVALID,
                              "this node does not offer the generic resource %.64s%s%.128s",
                              g->kind, g->value[0] != '\0' ? "=" : "", g->value);
        if (device_of(&l, g, &device, err) < 0)
            return err->code;
        if (device == NULL && strncmp(g->value, "GPU-", 4) == 0)
            log_warn("no CDI device matches the GPU, so the task gets only its name gpu=%s task=%s",
                     g->value, t->id);
        if (device != NULL)
            add_device(c, device);
    }
    return 0;
}

/* ---- devices that the service names ---------------------------------------------------------- */

static int add_paths_of(struct lookup *l, const char *device, struct sw_strs *out,
                        struct sw_err *err)
{
    if (device[0] == '/')
        sw_strs_add(out, device);
    else if (load_cdi(l, err) < 0)
        return err->code;
    else
        cdi_device_nodes(l->cdi, device, out);
    return 0;
}

static bool contains(const char *dir, const char *path)
{
    char outer[PATH_MAX];
    char inner[PATH_MAX];
    size_t n;

    if (realpath(dir, outer) == NULL || realpath(path, inner) == NULL)
        return false;
    n = strcmp(outer, "/") == 0 ? 0 : strlen(outer);
    return strncmp(outer, inner, n) == 0 && (inner[n] == '/' || inner[n] == '\0');
}

/* A path that does not exist fails the task later, with a message of its own. */
static bool paths_overlap(const char *a, const char *b)
{
    struct stat x;
    struct stat y;

    if (stat(a, &x) < 0 || stat(b, &y) < 0)
        return false;
    if (S_ISDIR(x.st_mode) || S_ISDIR(y.st_mode))
        return contains(a, b) || contains(b, a);
    return (x.st_mode & S_IFMT) == (y.st_mode & S_IFMT) && x.st_rdev != 0 && x.st_rdev == y.st_rdev;
}

#define OVERLAP 1

/* @requested, @reserved: paths or CDI names. Return: 0; OVERLAP; -ENOMEM. */
static int compare(struct lookup *l, const char *requested, const char *reserved,
                   struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs a = { 0 };
    SW_CLEANUP(sw_strs_fini) struct sw_strs b = { 0 };

    if (strcmp(requested, reserved) == 0)
        return OVERLAP;
    if (add_paths_of(l, requested, &a, err) < 0 || add_paths_of(l, reserved, &b, err) < 0)
        return err->code;
    for (size_t i = 0; i < a.n; i++) {
        for (size_t k = 0; k < b.n; k++) {
            if (paths_overlap(a.v[i], b.v[k]))
                return OVERLAP;
        }
    }
    return 0;
}

static int check_against(struct lookup *l, const Swarm__V1__HostOptions *o,
                         const Swarm__V1__GenericResource *g, struct sw_err *err)
{
    const char *reserved;

    if (device_of(l, g, &reserved, err) < 0)
        return err->code;
    for (size_t i = 0; reserved != NULL && i < o->n_devices + o->n_cdi_devices; i++) {
        const char *requested =
            i < o->n_devices ? o->devices[i]->source : o->cdi_devices[i - o->n_devices];
        int r = compare(l, requested, reserved, err);

        if (r == OVERLAP)
            return sw_err_set(err, SW_E_INVALID,
                              "device %.128s belongs to the generic resource %.64s=%.128s of this "
                              "node: reserve it with --generic-resource %.64s=1 instead",
                              requested, g->kind, g->value, g->kind);
        if (r < 0)
            return r;
    }
    return 0;
}

int devices_check_requested(const Swarm__V1__AssignedTask *t, const struct node_devices *node,
                            struct sw_err *err)
{
    SW_CLEANUP(lookup_fini) struct lookup l = { node, NULL };
    const Swarm__V1__HostOptions *o =
        t->spec != NULL && t->spec->container != NULL ? t->spec->container->host_options : NULL;

    if (o == NULL || o->n_devices + o->n_cdi_devices == 0)
        return 0;
    for (size_t i = 0; i < node->offered->n_generic; i++) {
        const Swarm__V1__GenericResource *g = node->offered->generic[i];

        if (!resources_have(t->generic, t->n_generic, g) && check_against(&l, o, g, err) < 0)
            return err->code;
    }
    return 0;
}
