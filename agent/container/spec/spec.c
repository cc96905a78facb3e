/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/spec/spec.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "agent/container/log/log_options.h"
#include "agent/volume/mounts.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/base/strs.h"
#include "common/crypto/anonymous_volume.h"
#include "common/rules/endpoint_options.h"
#include "common/rules/name.h"
#include "common/rules/service/container_path.h"
#include "common/rules/settings/settings.h"
#include "common/rules/signal_name.h"
#include "proto/data_mount.h"

struct spec {
    struct container_spec c;
    struct sw_strs owned; /* allocated here and freed with the spec */
    struct sw_strs argv, env, lower, groups, volumes;
    struct container_mount *mounts;
    struct container_ulimit *ulimits;
};

/* Hands @text over to @s. Return: @text. */
static const char *spec_keep(struct spec *s, char *text)
{
    sw_strs_take(&s->owned, text);
    return text;
}

/* Return: @n + 1 zeroed elements, which belong to @s. */
static void *keep_array(struct spec *s, size_t n, size_t size)
{
    void *array = sw_calloc(n + 1, size);

    sw_strs_take(&s->owned, array);
    return array;
}

/* Return: a NULL-terminated copy, which belongs to @s. */
static const char *const *keep_list(struct spec *s, char *const *from, size_t n)
{
    const char **list = keep_array(s, n, sizeof(*list));

    for (size_t i = 0; i < n; i++)
        list[i] = spec_keep(s, sw_strdup(from[i]));
    return list;
}

static const char *const *list_or_null(struct spec *s, char *const *from, size_t n)
{
    return n > 0 ? keep_list(s, from, n) : NULL;
}

/* Return: NULL if @l is empty. */
static const char *const *spec_list(const struct sw_strs *l)
{
    return (const char *const *)l->v;
}

static void add_all(struct sw_strs *l, char *const *from, size_t n)
{
    for (size_t i = 0; i < n; i++)
        sw_strs_add(l, from[i]);
}

void spec_free(struct spec *s)
{
    if (s == NULL)
        return;
    sw_strs_fini(&s->owned);
    sw_strs_fini(&s->argv);
    sw_strs_fini(&s->env);
    sw_strs_fini(&s->lower);
    sw_strs_fini(&s->groups);
    sw_strs_fini(&s->volumes);
    sw_free(s);
}

/* Command replaces the entrypoint and the image's arguments; Args alone replace the
 * image's arguments. The command [""] only removes the entrypoint. */
static int build_argv(struct spec *s, const struct spec_input *in, struct sw_err *err)
{
    const Swarm__V1__ContainerSpec *c = in->ctr->container;
    const bool blank = c->n_command == 1 && c->command[0][0] == '\0';

    if (c->n_command > 0)
        add_all(&s->argv, c->command, blank ? 0 : c->n_command);
    else if (in->ctr->options == NULL || !in->ctr->options->no_entrypoint)
        add_all(&s->argv, in->image->entrypoint, in->image->n_entrypoint);
    if (c->n_args > 0)
        add_all(&s->argv, c->args, c->n_args);
    else if (c->n_command == 0)
        add_all(&s->argv, in->image->cmd, in->image->n_cmd);
    s->c.argv = spec_list(&s->argv);
    if (s->argv.n == 0)
        return sw_err_set(err, SW_E_INVALID, "no command specified");
    return 0;
}

/* ---- environment ----------------------------------------------------------------------------- */

struct merge {
    const char **slots; /* "NAME=value" in the order of first appearance; NULL once removed */
    size_t n;
    struct sw_map by_name; /* to the element of @slots */
    struct sw_strs names;  /* owns the keys of @by_name */
};

static void set_variable(struct merge *m, const char *text)
{
    size_t len = strcspn(text, "=");
    const char **slot;
    const char *name;

    sw_strs_add_n(&m->names, text, len);
    name = m->names.v[m->names.n - 1];
    slot = sw_strmap_get(&m->by_name, name);
    if (slot == NULL || *slot == NULL) {
        slot = &m->slots[m->n++];
        sw_strmap_set(&m->by_name, name, slot);
    }
    *slot = text[len] == '=' ? text : NULL;
}

/* Merges the variables of links, the image, the configuration and CDI devices, in linear time. A later
 * value replaces an earlier one, and a name without "=" removes it. */
static void spec_env(struct spec *s, const struct spec_input *in)
{
    const Swarm__V1__ContainerSpec *c = in->ctr->container;
    size_t n_cdi = in->cdi != NULL ? in->cdi->env.n : 0;
    struct merge m = { 0 };
    size_t n_links = 0;

    while (in->link_env != NULL && in->link_env[n_links] != NULL)
        n_links++;
    m.slots = sw_calloc(n_links + in->image->n_env + c->n_env + n_cdi + 1, sizeof(*m.slots));
    sw_map_init(&m.by_name);
    for (size_t i = 0; i < n_links; i++)
        set_variable(&m, in->link_env[i]);
    for (size_t i = 0; i < in->image->n_env; i++)
        set_variable(&m, in->image->env[i]);
    for (size_t i = 0; i < c->n_env; i++)
        set_variable(&m, c->env[i]);
    for (size_t i = 0; i < n_cdi; i++)
        set_variable(&m, in->cdi->env.v[i]);
    for (size_t i = 0; i < m.n; i++)
        if (m.slots[i] != NULL)
            sw_strs_add(&s->env, m.slots[i]);
    sw_map_fini(&m.by_name);
    sw_strs_fini(&m.names);
    sw_free(m.slots);
}

/* ---- mounts ---------------------------------------------------------------------------------- */

static const char *anonymous_name(struct spec *s, const struct spec_input *in, const char *target)
{
    char hex[SW_ANONYMOUS_VOLUME_BYTES];

    sw_anonymous_volume_name(in->container_id, target, hex);
    return spec_keep(s, sw_strdup(hex));
}

static bool has_option(const char *list, const char *word)
{
    size_t n = strlen(word);

    for (; *list != '\0'; list += strcspn(list, ","), list += *list == ',')
        if (strcspn(list, ",") == n && strncmp(list, word, n) == 0)
            return true;
    return false;
}

/* A volume with the options type, o and device, as for mount(8). If the device is on a file server,
 * every node that runs the task sees the same files. */
static int mount_device(struct spec *s, const struct spec_input *in, const Swarm__V1__Mount *m,
                        struct container_mount *out, struct sw_err *err)
{
    const char *type = data_mount_option(m, "type");
    const char *o = data_mount_option(m, "o");
    char server[VOLUME_SERVERS_NAME_MAX];
    const char *address =
        volume_servers_name(m, server) ? volume_servers_address(in->servers, server) : NULL;

    out->source = data_mount_option(m, "device");
    if (has_option(o, "bind") || has_option(o, "rbind")) {
        out->type = CONTAINER_MOUNT_BIND;
        out->non_recursive = !has_option(o, "rbind");
        /* the volume itself is read-only, so nothing can be copied into it */
        if (has_option(o, "ro")) {
            out->read_only = true;
            out->copy_up = false;
        }
        return 0;
    }
    if (type[0] == '\0' || strcmp(type, "none") == 0)
        return sw_err_set(err, SW_E_INVALID, "missing required option: \"type\"");
    out->type = CONTAINER_MOUNT_FS;
    out->fs_type = type;
    out->fs_options = address != NULL ? spec_keep(s, volume_servers_options(m, address)) : o;
    return 0;
}

/* The directory of anonymous volumes: in this container's bundle, or in that of the container that
 * owns the volume (--volumes-from). */
static char *anonymous_volumes_dir(const struct spec_input *in, const Swarm__V1__Mount *m)
{
    const char *end = strrchr(in->bundle, '/');

    return m->volume_of[0] != '\0' && end != NULL
               ? sw_asprintf("%.*s/%s/volumes", (int)(end - in->bundle), in->bundle, m->volume_of)
               : sw_asprintf("%s/volumes", in->bundle);
}

bool spec_fs_is_in_memory(const char *fs_type)
{
    return strcmp(fs_type, "tmpfs") == 0 || strcmp(fs_type, "ramfs") == 0;
}

static int mount_local_volume(struct spec *s, const struct spec_input *in,
                              const Swarm__V1__Mount *m, struct container_mount *out,
                              struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *own = anonymous_volumes_dir(in, m);
    const char *volumes = in->volumes_dir;
    const char *name = m->source;
    const char *dir;

    if (name[0] == '\0' || m->volume_of[0] != '\0') /* an anonymous volume */
        volumes = own;
    if (name[0] == '\0')
        name = anonymous_name(s, in, out->target);
    if (sw_name_volume(name, err) < 0)
        return sw_err_wrap(err, "create %s", name);
    if (volumes != own && spec_fs_is_in_memory(data_mount_option(m, "type"))) {
        sw_strs_take(&s->volumes, sw_asprintf("%s/%s/_data", volumes, name));
        out->share_lock = spec_keep(s, sw_asprintf("%s/%s/mount.lock", volumes, name));
    }
    if (data_mount_option(m, "device")[0] != '\0')
        return mount_device(s, in, m, out, err);
    dir = spec_keep(s, sw_asprintf("%s/%s/_data", volumes, name));
    sw_strs_add(&s->volumes, dir);
    out->type = CONTAINER_MOUNT_BIND;
    out->source = dir;
    out->keep_owners = true;
    return 0;
}

static int mount_volume(struct spec *s, const struct spec_input *in, const Swarm__V1__Mount *m,
                        struct container_mount *out, struct sw_err *err)
{
    if (in->plugins_unmounted && volume_needs_mount(m)) {
        *out = (struct container_mount){ .type = CONTAINER_MOUNT_TMPFS, .target = out->target };
        return 0;
    }
    out->copy_up = !m->volume_nocopy;
    if (m->subpath_enabled && m->volume_subpath[0] != '\0') {
        out->subpath = m->volume_subpath;
        out->subpath_optional = in->provisional;
    }
    if (!volume_needs_mount(m))
        return mount_local_volume(s, in, m, out, err);
    /* The source is "" while the volume is not mounted, and no sandbox can be created with that. */
    out->type = CONTAINER_MOUNT_BIND;
    out->source = spec_keep(s, sw_strdup(volume_mounted_path(in->volumes, m, in->container_id)));
    out->keep_owners = m->replicated;
    return 0;
}

/* A build step mounts only directories of the builder, never a path from the user. */
static bool is_build_step(const struct spec_input *in)
{
    return strcmp(in->ctr->owner, "build") == 0;
}

/* Writes go to a layer in the container's bundle, unless the option "upper" names another
 * directory. */
static int mount_image(struct spec *s, const struct spec_input *in, const Swarm__V1__Mount *m,
                       struct container_mount *out, struct sw_err *err)
{
    const char *reference = m->image_id[0] != '\0' ? m->image_id : m->source;
    const char *upper = data_mount_option(m, "upper");
    struct image_config *image = NULL;

    if (is_build_step(in) && m->source[0] == '/') /* a directory as the only layer */
        out->layers = keep_list(s, &m->source, 1);
    else if (image_resolve(in->images, reference, &image, err) == 0)
        out->layers = keep_list(s, image->lower, image->n_lower);
    else
        return err->code;
    image_config_free(image);
    out->type = CONTAINER_MOUNT_IMAGE;
    out->source = m->volume_subpath[0] != '\0' ? m->volume_subpath : ".";
    out->upper =
        upper[0] != '\0'
            ? upper
            : spec_keep(s, sw_asprintf("%s/image-%zu", in->bundle, (size_t)(out - s->mounts)));
    return 0;
}

/* A private bind of the state directory would keep file systems busy that the node has unmounted.
 * Later submounts are not read-only, so a bind that requires that stays private.
 * Source: moby daemon/volumes_linux.go, validateBindDaemonRoot(). */
static const char *propagation(const struct spec_input *in, const Swarm__V1__Mount *m)
{
    if (m->propagation[0] != '\0')
        return m->propagation;
    if (in->state_dir == NULL || is_build_step(in) || m->read_only_all || m->non_recursive)
        return NULL;
    return sw_container_path_contains(m->source, in->state_dir) ||
                   sw_container_path_contains(in->state_dir, m->source)
               ? "rslave"
               : NULL;
}

static int build_mount(struct spec *s, const struct spec_input *in, const Swarm__V1__Mount *m,
                       struct container_mount *out, struct sw_err *err)
{
    out->target = m->target;
    if (m->target[0] != '/')
        return sw_err_set(err, SW_E_INVALID, "invalid mount target, must be an absolute path: %s",
                          m->target);
    out->read_only = m->read_only;
    switch (m->type) {
    case SWARM__V1__MOUNT__TYPE__BIND:
        out->type = CONTAINER_MOUNT_BIND;
        out->non_recursive = m->non_recursive;
        out->keep_owners = is_build_step(in);
        out->create_source = m->create_mountpoint;
        out->read_only_top = m->read_only_top;
        out->propagation = propagation(in, m);
        if (m->source[0] != '/')
            return sw_err_set(err, SW_E_INVALID,
                              "invalid bind mount source, must be an absolute "
                              "path: %s",
                              m->source);
        out->source = m->source;
        return 0;
    case SWARM__V1__MOUNT__TYPE__TMPFS:
        out->type = CONTAINER_MOUNT_TMPFS;
        out->tmpfs_bytes = m->tmpfs_size > 0 ? (uint64_t)m->tmpfs_size : 0;
        out->tmpfs_mode = m->tmpfs_mode;
        out->tmpfs_options = m->tmpfs_options[0] != '\0' ? m->tmpfs_options : NULL;
        return 0;
    case SWARM__V1__MOUNT__TYPE__VOLUME:
        return mount_volume(s, in, m, out, err);
    case SWARM__V1__MOUNT__TYPE__IMAGE:
        return mount_image(s, in, m, out, err);
    case SWARM__V1__MOUNT__TYPE__NPIPE:
    case SWARM__V1__MOUNT__TYPE__CLUSTER:
    case _SWARM__V1__MOUNT__TYPE_IS_INT_SIZE:
        break;
    }
    return sw_err_set(err, SW_E_INVALID, "mounts of this type are not supported by swarmd");
}

static bool is_taken(const struct spec *s, size_t n, const char *target)
{
    for (size_t i = 0; i < n; i++)
        if (strcmp(s->mounts[i].target, target) == 0)
            return true;
    return false;
}

/* With "VOLUME /data/" and a mount at "/data", the anonymous volume would hide the mount. A standalone
 * container may have its data in such a volume already, so only a task goes without it. */
static bool is_covered_in_task(const struct spec *s, const struct spec_input *in,
                               const char *target)
{
    for (size_t i = 0; in->ctr->options == NULL && i < in->ctr->container->n_mounts; i++)
        if (sw_container_path_equal(s->mounts[i].target, target))
            return true;
    return false;
}

/* The configured mounts come first, then the image's volumes and the mounts of CDI devices. */
static int spec_mounts(struct spec *s, const struct spec_input *in, struct sw_err *err)
{
    const Swarm__V1__ContainerSpec *c = in->ctr->container;
    Swarm__V1__Mount own = SWARM__V1__MOUNT__INIT;
    const Swarm__V1__StandaloneOptions *options = in->ctr->options;
    size_t volumes = options != NULL && options->without_volumes ? 0 : in->image->n_volumes;
    size_t n_cdi = in->cdi != NULL ? in->cdi->n_mounts : 0;
    size_t n = 0;

    s->mounts = keep_array(s, c->n_mounts + volumes + n_cdi, sizeof(*s->mounts));
    for (; n < c->n_mounts; n++)
        if (build_mount(s, in, c->mounts[n], &s->mounts[n], err) < 0)
            return err->code;
    own.type = SWARM__V1__MOUNT__TYPE__VOLUME;
    for (size_t i = 0; i < volumes; i++) {
        own.target = in->image->volumes[i];
        if (is_taken(s, n, own.target) || is_covered_in_task(s, in, own.target))
            continue;
        if (build_mount(s, in, &own, &s->mounts[n++], err) < 0)
            return err->code;
    }
    for (size_t i = 0; i < n_cdi; i++) /* a mount that the user asked for takes precedence */
        if (!is_taken(s, n, in->cdi->mounts[i].target))
            s->mounts[n++] = in->cdi->mounts[i];
    s->c.mounts = s->mounts;
    s->c.mounts_len = n;
    return 0;
}

/* ---- limits and confinement ------------------------------------------------------------------ */

/* The interfaces of a new namespace are created after the sandbox, so agent/net writes their
 * sysctls. */
static bool is_for_new_interface(const Swarm__V1__ContainerConfig *ctr, const char *sysctl)
{
    return spec_network(ctr) == SWARM__V1__NETWORK_ATTACHMENT__KIND__OVERLAY &&
           (ctr->options == NULL || ctr->options->network_of[0] == '\0') &&
           sw_link_sysctl_is_key(sysctl);
}

static void build_limits(struct spec *s, const struct spec_input *in)
{
    const Swarm__V1__ContainerSpec *c = in->ctr->container;
    const Swarm__V1__ResourceRequirements *rr = in->ctr->resources;
    struct container_pair *sysctls = keep_array(s, c->n_sysctls, sizeof(*sysctls));

    if (rr != NULL && rr->limits != NULL) {
        s->c.resources.nano_cpus = rr->limits->nano_cpus;
        s->c.resources.memory_bytes = rr->limits->memory_bytes;
        s->c.resources.pids = rr->limits->pids;
    }
    if (rr != NULL && rr->swap_bytes != NULL) /* -1: unlimited */
        s->c.resources.memory_swap_bytes =
            rr->swap_bytes->value < 0 ? -1 : s->c.resources.memory_bytes + rr->swap_bytes->value;
    if (rr != NULL && rr->reservations != NULL)
        s->c.resources.memory_low_bytes = rr->reservations->memory_bytes;
    /* with room for those of apply_defaults() */
    s->ulimits = keep_array(s, c->n_ulimits + RLIM_NLIMITS, sizeof(*s->ulimits));
    for (size_t i = 0; i < c->n_ulimits; i++)
        s->ulimits[i] = (struct container_ulimit){ c->ulimits[i]->name, c->ulimits[i]->soft,
                                                   c->ulimits[i]->hard };
    for (size_t i = 0; i < c->n_sysctls; i++)
        if (!is_for_new_interface(in->ctr, c->sysctls[i]->key))
            sysctls[s->c.sysctls_len++] =
                (struct container_pair){ c->sysctls[i]->key, c->sysctls[i]->value };
    s->c.ulimits = s->ulimits;
    s->c.ulimits_len = c->n_ulimits;
    s->c.sysctls = sysctls;
    if (c->oom_score_adj != NULL) {
        s->c.oom_score_adj_set = true;
        s->c.oom_score_adj = (int)c->oom_score_adj->value;
    }
}

/* The image's labels are ignored, because an image must not be able to turn off remapping. */
static void build_userns(struct spec *s, const Swarm__V1__ContainerSpec *c)
{
    for (size_t i = 0; i < c->n_labels; i++) {
        if (strcmp(c->labels[i]->key, SPEC_USERNS_LABEL) != 0)
            continue;
        s->c.userns = sw_setting_value(SPEC_USERNS_LABEL, c->labels[i]->value) == 0 /* "remap" */
                          ? CONTAINER_USERNS_REMAP
                          : CONTAINER_USERNS_HOST;
    }
}

static const char *apparmor_of(const char *mode)
{
    if (strcmp(mode, "default") == 0)
        return CONTAINER_APPARMOR;
    if (strncmp(mode, SPEC_APPARMOR_NAMED, strlen(SPEC_APPARMOR_NAMED)) == 0)
        return mode + strlen(SPEC_APPARMOR_NAMED);
    return strcmp(mode, "disabled") == 0 ? "" : NULL;
}

static void build_confinement(struct spec *s, const Swarm__V1__ContainerSpec *c)
{
    const Swarm__V1__Privileges *p = c->privileges;

    s->c.cap_add = list_or_null(s, c->cap_add, c->n_cap_add);
    s->c.cap_drop = list_or_null(s, c->cap_drop, c->n_cap_drop);
    if (p == NULL)
        return;
    s->c.apparmor = apparmor_of(p->apparmor_mode);
    s->c.no_new_privs = p->no_new_privileges;
    if (strcmp(p->seccomp_mode, "unconfined") == 0) {
        s->c.seccomp = CONTAINER_SECCOMP_UNCONFINED;
    } else if (strcmp(p->seccomp_mode, "custom") == 0) {
        s->c.seccomp = CONTAINER_SECCOMP_CUSTOM;
        s->c.seccomp_profile =
            spec_keep(s, sw_strndup((const char *)p->seccomp_profile.data, p->seccomp_profile.len));
    }
}

static int build_process(struct spec *s, const struct spec_input *in, struct sw_err *err)
{
    const Swarm__V1__ContainerSpec *c = in->ctr->container;
    const char *stop = c->stop_signal[0] != '\0' ? c->stop_signal : in->image->stop_signal;

    if (build_argv(s, in, err) < 0)
        return err->code;
    spec_env(s, in);
    s->c.env = spec_list(&s->env);
    s->c.cwd =
        c->dir[0] != '\0' ? c->dir : (in->image->workdir[0] != '\0' ? in->image->workdir : NULL);
    s->c.user = c->user[0] != '\0' ? c->user : in->image->user;
    add_all(&s->groups, c->groups, c->n_groups);
    if (in->cdi != NULL)
        add_all(&s->groups, in->cdi->groups.v, in->cdi->groups.n);
    s->c.groups = spec_list(&s->groups);
    s->c.tty = c->tty;
    s->c.open_stdin = c->open_stdin;
    s->c.init = c->init != NULL && c->init->value;
    s->c.read_only = c->read_only;
    if (stop != NULL && stop[0] != '\0') {
        s->c.stop_signal = sw_signal(stop);
        if (s->c.stop_signal == 0)
            return sw_err_set(err, SW_E_INVALID, "invalid signal: %s", stop);
    }
    s->c.stop_grace_ms = c->stop_grace_ns != NULL ? c->stop_grace_ns->value / 1000000 : -1;
    if (spec_network(in->ctr) == SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST) {
        s->c.net_ns = CONTAINER_NS_HOST;
        s->c.hostname = in->node_hostname; /* the name that belongs to the host's interfaces */
    }
    if (c->hostname[0] != '\0')
        s->c.hostname = c->hostname;
    return 0;
}

Swarm__V1__Mount *spec_find_mount(const Swarm__V1__ContainerSpec *c, const char *target)
{
    for (size_t i = 0; i < c->n_mounts; i++)
        if (strcmp(c->mounts[i]->target, target) == 0)
            return c->mounts[i];
    return NULL;
}

Swarm__V1__NetworkAttachment__Kind spec_network(const Swarm__V1__ContainerConfig *b)
{
    for (size_t i = 0; i < b->n_networks; i++) {
        Swarm__V1__NetworkAttachment__Kind kind = b->networks[i]->kind;

        if (kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST ||
            kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__NONE)
            return kind;
    }
    return SWARM__V1__NETWORK_ATTACHMENT__KIND__OVERLAY;
}

/* ---- StandaloneOptions, and the HostOptions that a task has instead -------------------------- */

static const char *or_null(const char *text)
{
    return text[0] != '\0' ? text : NULL;
}

static void add_devices(struct spec *s, Swarm__V1__ContainerDevice *const *devices, size_t n,
                        const struct spec_input *in)
{
    static const struct cdi_edits no_edits;
    const struct cdi_edits *cdi = in->cdi != NULL ? in->cdi : &no_edits;
    struct container_device *all = keep_array(s, n + cdi->n_devices, sizeof(*all));

    for (size_t i = 0; i < n; i++)
        all[i] = (struct container_device){ .source = devices[i]->source,
                                            .target = or_null(devices[i]->target),
                                            .permissions = or_null(devices[i]->permissions) };
    for (size_t i = 0; i < cdi->n_devices; i++)
        all[n + i] = cdi->devices[i];
    s->c.devices = all;
    s->c.devices_len = n + cdi->n_devices;
    s->c.hooks = cdi->hooks;
    s->c.hooks_len = cdi->n_hooks;
}

static enum container_ns namespace_of(bool host)
{
    return host ? CONTAINER_NS_HOST : CONTAINER_NS_PRIVATE;
}

static void add_block_limits(struct spec *s, const Swarm__V1__StandaloneOptions *o)
{
    struct container_block_limit *limits = keep_array(s, o->n_block_limits, sizeof(*limits));

    for (size_t i = 0; i < o->n_block_limits; i++)
        limits[i] = (struct container_block_limit){
            (enum container_block)o->block_limits[i]->what, /* both enums have the same values */
            o->block_limits[i]->device, o->block_limits[i]->value
        };
    s->c.resources.block_weight = o->block_weight;
    s->c.resources.block_limits = limits;
    s->c.resources.block_limits_len = o->n_block_limits;
}

static void spec_options(struct spec *s, const struct spec_input *in)
{
    const Swarm__V1__StandaloneOptions *o = in->ctr->options;
    struct container_resources *r = &s->c.resources;

    /* After a power failure, the containers of build steps and those with AutoRemove are removed.
     * Any other can be started again or, like that of a task, be read with cp and commit. */
    s->c.volatile_upper = o->single_use || o->auto_remove;
    s->c.privileged = o->privileged;
    s->c.unmask = o->unmasked;
    if (o->has_masked_paths) /* an empty list replaces the default too */
        s->c.masked_paths = keep_list(s, o->masked_paths, o->n_masked_paths);
    if (o->has_readonly_paths)
        s->c.readonly_paths = keep_list(s, o->readonly_paths, o->n_readonly_paths);
    add_devices(s, o->devices, o->n_devices, in);
    s->c.device_rules = list_or_null(s, o->device_rules, o->n_device_rules);
    s->c.shm_bytes = (uint64_t)o->shm_bytes;
    s->c.tty_rows = o->tty_rows;
    s->c.tty_cols = o->tty_cols;
    s->c.domainname = or_null(o->domainname);
    s->c.pid_ns = namespace_of(o->host_pid);
    s->c.ipc_ns = namespace_of(o->host_ipc);
    s->c.uts_ns = namespace_of(o->host_uts);
    if (o->host_user)
        s->c.userns = CONTAINER_USERNS_HOST;
    s->c.no_shm = o->no_shm;
    s->c.folders = list_or_null(s, o->folders, o->n_folders);
    s->c.cgroup_ns = namespace_of(o->host_cgroup);
    r->cpu_shares = (uint64_t)o->cpu_shares;
    r->cpu_period_us = (uint64_t)o->cpu_period_us;
    r->cpu_quota_us = o->cpu_quota_us;
    r->cpuset_cpus = or_null(o->cpuset_cpus);
    r->cpuset_mems = or_null(o->cpuset_mems);
    r->swappiness_set = o->swappiness != NULL;
    r->swappiness = o->swappiness != NULL ? o->swappiness->value : 0;
    r->oom_kill_disable = o->oom_kill_disable;
    s->c.cgroup_parent = or_null(o->cgroup_parent);
    add_block_limits(s, o);
    if (o->host_uts) /* it shares the node's host name */
        s->c.hostname = in->node_hostname;
}

static void spec_host_options(struct spec *s, const struct spec_input *in)
{
    const Swarm__V1__HostOptions *o = in->ctr->container->host_options;

    s->c.privileged = o->privileged;
    add_devices(s, o->devices, o->n_devices, in);
    s->c.shm_bytes = (uint64_t)o->shm_bytes;
    s->c.no_shm = o->no_shm;
    s->c.pid_ns = namespace_of(o->host_pid);
    s->c.ipc_ns = namespace_of(o->host_ipc);
}

/* ---- the whole specification ----------------------------------------------------------------- */

static bool has_ulimit(const struct spec *s, const char *name)
{
    for (size_t i = 0; i < s->c.ulimits_len; i++)
        if (strcmp(s->ulimits[i].name, name) == 0)
            return true;
    return false;
}

static void apply_defaults(struct spec *s, const struct spec_input *in)
{
    const struct ctr_defaults *d = in->defaults;

    for (size_t i = 0; i < RLIM_NLIMITS; i++)
        if (d->ulimits[i].name != NULL && !has_ulimit(s, d->ulimits[i].name))
            s->ulimits[s->c.ulimits_len++] = d->ulimits[i];
    if (s->c.shm_bytes == 0)
        s->c.shm_bytes = (uint64_t)d->shm_bytes;
    if (in->ctr->container->init == NULL && s->c.pid_ns == CONTAINER_NS_PRIVATE)
        s->c.init = d->init;
    if (in->ctr->options == NULL && d->host_cgroup_ns)
        s->c.cgroup_ns = CONTAINER_NS_HOST;
    s->c.no_new_privs |= d->no_new_privileges;
}

static int build_summary(struct spec *s, const struct spec_input *in, struct sw_err *err)
{
    return build_argv(s, in, err) < 0 ? err->code : spec_mounts(s, in, err);
}

static int build_all(struct spec *s, const struct spec_input *in, struct sw_err *err)
{
    add_all(&s->lower, in->image->lower, in->image->n_lower);
    if (in->image->no_layers != NULL)
        sw_strs_add(&s->lower, in->image->no_layers);
    s->c.lower = spec_list(&s->lower);
    s->c.upper = spec_keep(s, sw_asprintf("%s/upper", in->bundle));
    s->c.work = spec_keep(s, sw_asprintf("%s/work", in->bundle));
    s->c.hosts = ""; /* both are written when the addresses are known */
    s->c.resolv_conf = "";
    if (build_process(s, in, err) < 0 || spec_mounts(s, in, err) < 0 ||
        log_options_read(in->ctr, &s->c, err) < 0)
        return err->code;
    build_limits(s, in);
    build_userns(s, in->ctr->container);
    build_confinement(s, in->ctr->container);
    if (in->ctr->options != NULL)
        spec_options(s, in);
    else if (in->ctr->container->host_options != NULL)
        spec_host_options(s, in);
    if (in->defaults != NULL)
        apply_defaults(s, in);
    return 0;
}

int spec_build(struct spec **out, const struct spec_input *in, struct sw_err *err)
{
    struct spec *s = sw_calloc(1, sizeof(*s));
    int r;

    container_spec_init(&s->c);
    s->c.id = in->container_id;
    s->c.bundle = in->bundle;
    r = in->summary ? build_summary(s, in, err) : build_all(s, in, err);
    if (r < 0) {
        spec_free(s);
        return r;
    }
    *out = s;
    return 0;
}

const struct container_spec *spec_container(const struct spec *s)
{
    return &s->c;
}

size_t spec_volumes(const struct spec *s, const char *const **dirs)
{
    *dirs = spec_list(&s->volumes);
    return s->volumes.n;
}
