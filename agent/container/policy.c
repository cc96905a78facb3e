/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/policy.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "agent/container/spec/spec.h"
#include "agent/sandbox/core/caps.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/conf/conf.h"
#include "common/io/file.h"
#include "common/rules/image_ref.h"
#include "common/rules/log_driver.h"
#include "common/rules/plugin_name.h"
#include "proto/pb.h"

#define FILE_MAX_BYTES 65535

struct policy {
    const char *path;
    struct sw_opt_list volume_drivers;
    struct sw_opt_list binds, read_only_binds, volume_types, capabilities, log_drivers, devices;
    bool host_network, host_pid, host_ipc, privileged, unconfined, exec, volume_transfer;
    struct sw_opt_list trusted_plugins, floating_addresses;
    uint64_t caps; /* the listed capabilities and the default ones */
};

/* ---- the file -------------------------------------------------------------------------------- */

#define ROW(word, kind, member)                                                                    \
    {                                                                                              \
        .name = word, .type = kind, .at = offsetof(struct policy, member)                          \
    }

static const struct sw_opt rows[] = {
    ROW("bind", SW_OPT_LIST, binds),
    ROW("bind-read-only", SW_OPT_LIST, read_only_binds),
    ROW("volume-type", SW_OPT_LIST, volume_types),
    ROW("volume-driver", SW_OPT_LIST, volume_drivers),
    ROW("capability", SW_OPT_LIST, capabilities),
    ROW("log-driver", SW_OPT_LIST, log_drivers),
    ROW("device", SW_OPT_LIST, devices),
    ROW("trusted-plugin", SW_OPT_LIST, trusted_plugins),
    ROW("floating-address", SW_OPT_LIST, floating_addresses),
    ROW("host-network", SW_OPT_FLAG, host_network),
    ROW("host-pid", SW_OPT_FLAG, host_pid),
    ROW("host-ipc", SW_OPT_FLAG, host_ipc),
    ROW("privileged", SW_OPT_FLAG, privileged),
    ROW("unconfined", SW_OPT_FLAG, unconfined),
    ROW("exec", SW_OPT_FLAG, exec),
    ROW("volume-transfer", SW_OPT_FLAG, volume_transfer),
};

/* Return: the capability bits, or 0 for an unknown name. */
static uint64_t caps_of(const char *name)
{
    const int cap = caps_parse(name);

    return strcasecmp(name, "ALL") == 0 ? UINT64_MAX : cap >= 0 ? CAPS_BIT(cap) : 0;
}

/* @p borrows from @text. */
static int parse(struct policy *p, struct sw_buf *text, struct sw_err *err)
{
    static const struct sw_conf conf = { .program = "swarmd",
                                         .rows = rows,
                                         .n_rows = SW_ARRAY_LEN(rows) };
    struct sw_conf_sources from = { .file_name = p->path };
    char *no_args[2] = { NULL };

    if (sw_text_clean_strict(text, err) < 0)
        return sw_err_wrap(err, "%s", p->path);
    from.file_text = (char *)text->data;
    if (sw_conf_load(&conf, &from, 1, no_args, p, NULL, err) < 0)
        return err->code;
    p->caps = caps_default;
    for (size_t i = 0; i < p->capabilities.n; i++) {
        const char *name = p->capabilities.items[i];

        if (caps_of(name) == 0)
            return sw_err_set(err, SW_E_INVALID, "%s: \"capability = %s\": unknown capability",
                              p->path, name);
        p->caps |= caps_of(name);
    }
    return 0;
}

/* ---- checking a container -------------------------------------------------------------------- */

static int refuse(const struct policy *p, const char *name, const char *value, struct sw_err *err)
{
    return sw_err_set(err, SW_E_INVALID, "refused by this node's policy: %s has no \"%s = %s\"",
                      p->path, name, value);
}

static bool has_word(const struct sw_opt_list *list, const char *word)
{
    for (size_t i = 0; i < list->n; i++)
        if (strcasecmp(list->items[i], word) == 0)
            return true;
    return false;
}

static size_t length_without_trailing_slashes(const char *path)
{
    size_t n = strlen(path);

    while (n > 1 && path[n - 1] == '/')
        n--;
    return n;
}

/* Matches the exact path and nothing below it, because one task could leave a symbolic link to "/"
 * there for the next. */
static bool has_path(const struct sw_opt_list *list, const char *path)
{
    const size_t n = length_without_trailing_slashes(path);

    for (size_t i = 0; i < list->n; i++)
        if (length_without_trailing_slashes(list->items[i]) == n &&
            memcmp(list->items[i], path, n) == 0)
            return true;
    return false;
}

static int check_bind(const struct policy *p, const char *path, bool read_only, struct sw_err *err)
{
    if (has_path(&p->binds, path) || (read_only && has_path(&p->read_only_binds, path)))
        return 0;
    return refuse(p, read_only ? "bind-read-only" : "bind", path, err);
}

/* Only the plugin knows what its options give access to, so it is allowed as a whole. */
static int check_volume_driver(const struct policy *p, const char *driver, struct sw_err *err)
{
    for (size_t i = 0; i < p->volume_drivers.n; i++)
        if (sw_plugin_name_equal(p->volume_drivers.items[i], driver))
            return 0;
    return sw_driver_is_plugin(driver) ? refuse(p, "volume-driver", driver, err) : 0;
}

/* A volume keeps its options, and a later task may mount it read-write, so a bind device is checked
 * as writable. If an option occurs twice, both values are checked. */
static int check_volume(const struct policy *p, const Swarm__V1__Mount *m, struct sw_err *err)
{
    bool binds = false;
    int r = 0;

    if (m->replicated) /* the node has a copy only if it allows volume-transfer */
        return 0;
    if (sw_driver_is_plugin(m->volume_driver))
        return check_volume_driver(p, m->volume_driver, err);
    for (size_t i = 0; i < m->n_volume_driver_opts; i++) {
        const Swarm__V1__Label *o = m->volume_driver_opts[i];

        binds = binds || (strcmp(o->key, "o") == 0 && strstr(o->value, "bind") != NULL);
    }
    for (size_t i = 0; r == 0 && i < m->n_volume_driver_opts; i++) {
        const Swarm__V1__Label *o = m->volume_driver_opts[i];

        if (binds && strcmp(o->key, "device") == 0)
            r = check_bind(p, o->value, false, err);
        else if (strcmp(o->key, "type") == 0 && o->value[0] != '\0' &&
                 strcmp(o->value, "none") != 0 && !has_word(&p->volume_types, o->value))
            r = refuse(p, "volume-type", o->value, err);
    }
    return r;
}

static int check_mount(const struct policy *p, const Swarm__V1__Mount *m, struct sw_err *err)
{
    if (m->type == SWARM__V1__MOUNT__TYPE__BIND)
        return check_bind(p, m->source, m->read_only && !m->read_only_top, err);
    if (m->type == SWARM__V1__MOUNT__TYPE__VOLUME && m->volume_of[0] == '\0')
        return check_volume(p, m, err);
    if (m->type == SWARM__V1__MOUNT__TYPE__TMPFS &&
        (m->tmpfs_options[0] == '\0' || strcmp(m->tmpfs_options, "exec") == 0 ||
         strcmp(m->tmpfs_options, "noexec") == 0))
        return 0;
    /* The other kinds are for builds and standalone containers. A correct manager never sends
     * them. */
    return sw_err_set(err, SW_E_INVALID,
                      "refused by this node's policy: unsupported mount type at %s", m->target);
}

static bool is_default(const char *mode)
{
    return mode[0] == '\0' || strcmp(mode, "default") == 0;
}

static bool is_confined(const Swarm__V1__ContainerConfig *ctr)
{
    const Swarm__V1__Privileges *p = ctr->container->privileges;

    for (size_t i = 0; i < ctr->container->n_labels; i++) {
        const Swarm__V1__Label *l = ctr->container->labels[i];

        if (strcmp(l->key, SPEC_USERNS_LABEL) == 0 && strcasecmp(l->value, "host") == 0)
            return false;
    }
    return p == NULL || (is_default(p->seccomp_mode) && is_default(p->apparmor_mode));
}

/* A forwarding driver can write to any socket of the node. Option names are checked too: without a
 * driver they apply to the node's default, which "syslog-address" would redirect. */
static int check_log(const struct policy *p, const Swarm__V1__LogDriver *d, struct sw_err *err)
{
    char driver[32];

    for (size_t i = 0; i <= d->n_options; i++) {
        const char *word = i == 0 ? d->name : d->options[i - 1]->key;

        (void)snprintf(driver, sizeof(driver), "%.*s", (int)strcspn(word, "-"), word);
        if (sw_log_driver_sends(driver) && !has_word(&p->log_drivers, driver))
            return refuse(p, "log-driver", driver, err);
    }
    return 0;
}

/* "vendor.com/gpu" allows every device of that kind. */
static bool has_cdi_device(const struct sw_opt_list *list, const char *name)
{
    for (size_t i = 0; i < list->n; i++) {
        const size_t n = strlen(list->items[i]);

        if (strncmp(list->items[i], name, n) == 0 &&
            (name[n] == '\0' || (name[n] == '=' && n == strcspn(name, "="))))
            return true;
    }
    return false;
}

/* No other key implies one of these, so a file that was written before they existed allows none.
 * The size of /dev/shm needs no key, because a task may mount a tmpfs of any size. */
static int check_host_options(const struct policy *p, const Swarm__V1__HostOptions *o,
                              struct sw_err *err)
{
    if (o->privileged && !p->privileged)
        return refuse(p, "privileged", "true", err);
    if (o->host_pid && !p->host_pid)
        return refuse(p, "host-pid", "true", err);
    if (o->host_ipc && !p->host_ipc)
        return refuse(p, "host-ipc", "true", err);
    for (size_t i = 0; i < o->n_devices; i++)
        if (!has_path(&p->devices, o->devices[i]->source))
            return refuse(p, "device", o->devices[i]->source, err);
    for (size_t i = 0; i < o->n_cdi_devices; i++)
        if (!has_cdi_device(&p->devices, o->cdi_devices[i]))
            return refuse(p, "device", o->cdi_devices[i], err);
    return 0;
}

static int check(const struct policy *p, const Swarm__V1__ContainerConfig *ctr, struct sw_err *err)
{
    const Swarm__V1__ContainerSpec *c = ctr->container;

    for (size_t i = 0; i < c->n_mounts; i++)
        if (check_mount(p, c->mounts[i], err) < 0)
            return err->code;
    for (size_t i = 0; i < c->n_cap_add; i++)
        if (caps_of(c->cap_add[i]) == 0 || (caps_of(c->cap_add[i]) & ~p->caps) != 0)
            return refuse(p, "capability", c->cap_add[i], err);
    if (c->host_options != NULL && check_host_options(p, c->host_options, err) < 0)
        return err->code;
    if (!p->host_network && spec_network(ctr) == SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST)
        return refuse(p, "host-network", "true", err);
    if (!p->unconfined && !is_confined(ctr))
        return refuse(p, "unconfined", "true", err);
    return ctr->log_driver != NULL ? check_log(p, ctr->log_driver, err) : 0;
}

/* @p borrows from @text. Return: 0; SW_FILE_ABSENT if the node has no policy; < 0. */
static int load(struct policy *p, struct sw_buf *text, struct sw_err *err)
{
    struct stat link;
    const int r =
        p->path != NULL ? sw_file_read(p->path, FILE_MAX_BYTES, text, err) : SW_FILE_ABSENT;

    if (r == SW_FILE_ABSENT && p->path != NULL && lstat(p->path, &link) == 0)
        return sw_err_set(err, SW_E_INVALID, "this node's policy: %s is a link to nothing",
                          p->path);
    if (r == SW_FILE_ABSENT)
        return r;
    if (r < 0 || parse(p, text, err) < 0)
        return sw_err_wrap(err, "this node's policy");
    return 0;
}

/* A mount that propagates into a read-only bind is writable there. */
static void make_read_only_binds_private(const struct policy *p, Swarm__V1__ContainerSpec *c)
{
    for (size_t i = 0; i < c->n_mounts; i++) {
        Swarm__V1__Mount *m = c->mounts[i];

        if (m->type == SWARM__V1__MOUNT__TYPE__BIND && !has_path(&p->binds, m->source))
            pb_set_string(&m->propagation, "rprivate");
    }
}

int policy_check(const char *path, Swarm__V1__ContainerConfig *ctr, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct policy p = { .path = path };
    const int r = load(&p, &text, err);

    if (r != 0)
        return r == SW_FILE_ABSENT ? 0 : r;
    if (ctr == NULL)
        return 0;
    if (check(&p, ctr, err) < 0)
        return err->code;
    make_read_only_binds_private(&p, ctr->container);
    return 0;
}

int policy_check_volume_drivers(const char *path, const Swarm__V1__ContainerSpec *c,
                                struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct policy p = { .path = path };
    int r = load(&p, &text, err);

    for (size_t i = 0; r == 0 && i < c->n_mounts; i++)
        r = c->mounts[i]->replicated ? 0
                                     : check_volume_driver(&p, c->mounts[i]->volume_driver, err);
    return r == SW_FILE_ABSENT ? 0 : r;
}

int policy_check_exec(const char *path, bool privileged, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct policy p = { .path = path };
    const int r = load(&p, &text, err);

    if (r != 0)
        return r == SW_FILE_ABSENT ? 0 : r;
    if (!p.exec)
        return refuse(&p, "exec", "true", err);
    return privileged && p.caps != UINT64_MAX ? refuse(&p, "capability", "ALL", err) : 0;
}

static int check_path(const char *path, const char *directory, bool read_only, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct policy p = { .path = path };
    const int r = load(&p, &text, err);

    if (r != 0)
        return r == SW_FILE_ABSENT ? 0 : r;
    return check_bind(&p, directory, read_only, err);
}

int policy_check_directory(const char *path, const char *directory, struct sw_err *err)
{
    return check_path(path, directory, false, err);
}

int policy_check_read(const char *path, const char *file, struct sw_err *err)
{
    return check_path(path, file, true, err);
}

int policy_check_volume_transfer(const char *path, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct policy p = { .path = path };
    const int r = load(&p, &text, err);

    if (r != 0)
        return r == SW_FILE_ABSENT ? 0 : r;
    return p.volume_transfer ? 0 : refuse(&p, "volume-transfer", "true", err);
}

int policy_check_floating_address(const char *path, struct sw_ip ip, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct policy p = { .path = path };
    const int r = load(&p, &text, err);
    struct sw_prefix allowed;

    if (r != 0)
        return r == SW_FILE_ABSENT ? 0 : r;
    for (size_t i = 0; i < p.floating_addresses.n; i++)
        if (sw_prefix_or_ip_parse(p.floating_addresses.items[i], &allowed) &&
            sw_prefix_has(allowed, ip))
            return 0;
    return refuse(&p, "floating-address", sw_ip_text(ip).s, err);
}

/* ---- checking a managed plugin --------------------------------------------------------------- */

/* See make_read_only_binds_private(). A plugin may rely on propagation, so its binds are not changed. */
static bool stays_read_only(const struct container_mount *m)
{
    return m->read_only && m->propagation != NULL && strcmp(m->propagation, "rprivate") == 0;
}

static int check_plugin(const struct policy *p, const struct container_spec *s, struct sw_err *err)
{
    Swarm__V1__HostOptions host = SWARM__V1__HOST_OPTIONS__INIT;

    host.privileged = s->device_rules != NULL; /* all devices */
    host.host_pid = s->pid_ns == CONTAINER_NS_HOST;
    host.host_ipc = s->ipc_ns == CONTAINER_NS_HOST;
    if (check_host_options(p, &host, err) < 0)
        return err->code;
    for (size_t i = 0; i < s->mounts_len; i++)
        if (s->mounts[i].type == CONTAINER_MOUNT_BIND &&
            check_bind(p, s->mounts[i].source, stays_read_only(&s->mounts[i]), err) < 0)
            return err->code;
    for (size_t i = 0; i < s->devices_len; i++)
        if (!has_path(&p->devices, s->devices[i].source))
            return refuse(p, "device", s->devices[i].source, err);
    for (size_t i = 0; s->cap_add != NULL && s->cap_add[i] != NULL; i++)
        if ((caps_of(s->cap_add[i]) & ~p->caps) != 0)
            return refuse(p, "capability", s->cap_add[i], err);
    if (s->net_ns == CONTAINER_NS_HOST && !p->host_network)
        return refuse(p, "host-network", "true", err);
    return p->unconfined ? 0 : refuse(p, "unconfined", "true", err);
}

int policy_check_plugin(const char *path, const char *remote, const struct container_spec *spec,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct policy p = { .path = path };
    struct sw_err missing;
    const int r = load(&p, &text, err);

    if (r != 0)
        return r == SW_FILE_ABSENT ? 0 : r;
    if (remote == NULL)
        return check_plugin(&p, spec, err);
    remote = sw_image_name_familiar(remote);
    for (size_t i = 0; i < p.trusted_plugins.n; i++)
        if (sw_plugin_name_equal(sw_image_name_familiar(p.trusted_plugins.items[i]), remote))
            return 0;
    if (check_plugin(&p, spec, &missing) == 0)
        return 0;
    return sw_err_set(err, missing.code, "%s and no \"trusted-plugin = %s\"", missing.msg, remote);
}
