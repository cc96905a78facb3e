/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/plugin/spec.h"

#include <string.h>
#include <sys/mount.h>

#include "agent/sandbox/core/caps.h"
#include "agent/sandbox/spec_tmpfs.h"
#include "agent/storage/plugin/config.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/json/member.h"

#define STANDARD_MOUNTS 4

static bool is_one_of(const char *word, const char *const *list)
{
    while (*list != NULL && strcmp(*list, word) != 0)
        list++;
    return *list != NULL;
}

#define IS_ONE_OF(word, ...) is_one_of(word, (const char *const[]){ __VA_ARGS__, NULL })

/* Return: all strings of @to, NULL-terminated; NULL if there are none. */
static const char *const *append(struct sw_strs *to, const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        sw_strs_add(to, json_string_value(json_array_get(list, i)));
    return (const char *const *)to->v;
}

static int check_absolute(const char *field, const char *path, struct sw_err *err)
{
    if (path[0] != '/')
        return sw_err_set(err, SW_E_INVALID, "%s must be an absolute path: \"%s\"", field, path);
    return 0;
}

/* ---- mounts and devices ---- */

static int set_bind_option(struct container_mount *m, const char *option, struct sw_err *err)
{
    if (IS_ONE_OF(option, "private", "rprivate", "shared", "rshared", "slave", "rslave"))
        m->propagation = option;
    else if (IS_ONE_OF(option, "ro", "rro", "rw"))
        m->read_only = strcmp(option, "rw") != 0;
    else if (strcmp(option, "rbind") == 0)
        m->non_recursive = false;
    else if (strcmp(option, "nosuid") == 0)
        m->attrs |= MOUNT_ATTR_NOSUID;
    else if (strcmp(option, "nodev") == 0)
        m->attrs |= MOUNT_ATTR_NODEV;
    else if (strcmp(option, "noexec") == 0)
        m->attrs |= MOUNT_ATTR_NOEXEC;
    else if (!IS_ONE_OF(option, "bind", "defaults", "suid", "dev", "exec"))
        return sw_err_set(err, SW_E_UNSUPPORTED, "Mounts.Options \"%s\" is not supported", option);
    return 0;
}

static int add_bind(struct plugin_spec *s, const json_t *entry, struct sw_err *err)
{
    const json_t *options = json_object_get(entry, "Options");
    /* As under dockerd, the plugin sees what the host mounts below the source later. */
    struct container_mount m = { .source = sw_json_text(entry, "Source"),
                                 .target = sw_json_text(entry, "Destination"),
                                 .non_recursive = true,
                                 .propagation = "rslave" };

    for (size_t i = 0; i < json_array_size(options); i++)
        if (set_bind_option(&m, json_string_value(json_array_get(options, i)), err) < 0)
            return err->code;
    if (m.source[0] == '\0')
        return 0; /* an optional mount that the user has not set */
    /* Many plugins keep their state in this directory, because dockerd always creates it. */
    m.create_source = IS_ONE_OF(m.source, "/var/lib/docker/plugins", "/var/lib/docker/plugins/");
    s->mounts[s->container.mounts_len++] = m;
    return check_absolute("Mounts.Source", m.source, err);
}

static int add_tmpfs(struct plugin_spec *s, const json_t *entry, struct sw_err *err)
{
    const json_t *options = json_object_get(entry, "Options");
    struct container_mount *m = &s->mounts[s->container.mounts_len++];
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct spec_tmpfs parsed;

    sw_buf_puts(&text, "exec,suid,dev"); /* the defaults of mount(8), not those of --tmpfs */
    for (size_t i = 0; i < json_array_size(options); i++)
        sw_buf_printf(&text, ",%s", json_string_value(json_array_get(options, i)));
    sw_strs_add(&s->tmpfs_options, sw_buf_str(&text));
    m->type = CONTAINER_MOUNT_TMPFS;
    m->target = sw_json_text(entry, "Destination");
    m->tmpfs_options = s->tmpfs_options.v[s->tmpfs_options.n - 1];
    return spec_tmpfs_parse(m, &parsed, err) < 0 ? sw_err_wrap(err, "Mounts.Options") : 0;
}

static int add_mount(struct plugin_spec *s, const json_t *entry, struct sw_err *err)
{
    const json_t *options = json_object_get(entry, "Options");
    const char *type = sw_json_text(entry, "Type");

    if (check_absolute("Mounts.Destination", sw_json_text(entry, "Destination"), err) < 0)
        return err->code;
    if (strcmp(type, "bind") == 0 || plugin_list_has(options, "bind") ||
        plugin_list_has(options, "rbind"))
        return add_bind(s, entry, err);
    if (strcmp(type, "tmpfs") == 0)
        return add_tmpfs(s, entry, err);
    return sw_err_set(err, SW_E_UNSUPPORTED, "Mounts.Type \"%s\" is not supported", type);
}

static int set_mounts(struct plugin_spec *s, struct sw_err *err)
{
    const json_t *list = json_object_get(s->config, "Mounts");
    const char *propagated = sw_json_text(s->config, "PropagatedMount");

    s->mounts = sw_calloc(json_array_size(list) + STANDARD_MOUNTS, sizeof(*s->mounts));
    s->container.mounts = s->mounts;
    for (size_t i = 0; i < json_array_size(list); i++)
        if (add_mount(s, json_array_get(list, i), err) < 0)
            return err->code;
    return propagated[0] != '\0' ? check_absolute("PropagatedMount", propagated, err) : 0;
}

static int set_devices(struct plugin_spec *s, struct sw_err *err)
{
    static const char *const all[] = { "b *:* rwm", "c *:* rwm", NULL };
    const json_t *list = plugin_member(s->config, "Linux", "Devices");

    s->devices = sw_calloc(json_array_size(list) + 1, sizeof(*s->devices));
    s->container.devices = s->devices;
    if (json_is_true(plugin_member(s->config, "Linux", "AllowAllDevices")))
        s->container.device_rules = all;
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *path = sw_json_text(json_array_get(list, i), "Path");

        if (path[0] == '\0')
            continue;
        if (check_absolute("Linux.Devices.Path", path, err) < 0)
            return err->code;
        s->devices[s->container.devices_len++].source = path;
    }
    return 0;
}

/* ---- the process ---- */

static int set_command(struct plugin_spec *s, struct sw_err *err)
{
    json_auto_t *settings = plugin_config_settings(s->config);
    const char *cwd = sw_json_text(s->config, "WorkDir");

    (void)append(&s->argv, json_object_get(s->config, "Entrypoint"));
    s->container.argv = append(&s->argv, json_object_get(settings, "Args"));
    s->container.env = append(&s->env, json_object_get(settings, "Env"));
    s->container.cwd = cwd[0] != '\0' ? cwd : "/";
    if (s->argv.n == 0)
        return sw_err_set(err, SW_E_INVALID, "Entrypoint is missing");
    if (json_integer_value(plugin_member(s->config, "User", "UID")) != 0 ||
        json_integer_value(plugin_member(s->config, "User", "GID")) != 0)
        return sw_err_set(err, SW_E_UNSUPPORTED, "User is not supported: plugins run as root");
    return check_absolute("WorkDir", s->container.cwd, err);
}

static enum container_ns host_if(bool host)
{
    return host ? CONTAINER_NS_HOST : CONTAINER_NS_PRIVATE;
}

static int set_isolation(struct plugin_spec *s, struct sw_err *err)
{
    const char *network = sw_json_text(json_object_get(s->config, "Network"), "Type");
    struct container_spec *c = &s->container;

    /* dockerd does not connect a plugin to a bridge either; it has only a loopback interface. */
    if (!IS_ONE_OF(network, "", "host", "bridge", "none", "null"))
        return sw_err_set(err, SW_E_UNSUPPORTED, "Network.Type \"%s\" is not supported", network);
    c->net_ns = host_if(strcmp(network, "host") == 0);
    c->pid_ns = host_if(json_is_true(json_object_get(s->config, "PidHost")));
    c->ipc_ns = host_if(json_is_true(json_object_get(s->config, "IpcHost")));
    /* As under dockerd. The default profiles forbid mount(2), and the key ring that Ceph uses. */
    c->seccomp = CONTAINER_SECCOMP_UNCONFINED;
    c->apparmor = "";
    c->userns = CONTAINER_USERNS_HOST;
    c->cap_add = append(&s->capabilities, plugin_member(s->config, "Linux", "Capabilities"));
    for (size_t i = 0; i < s->capabilities.n; i++)
        if (caps_parse(s->capabilities.v[i]) < 0)
            return sw_err_set(err, SW_E_INVALID, "Linux.Capabilities: unknown capability \"%s\"",
                              s->capabilities.v[i]);
    return 0;
}

int plugin_spec_init(struct plugin_spec *s, const json_t *config, const json_t *values,
                     struct sw_err *err)
{
    *s = (struct plugin_spec){ .config = plugin_config_apply(config, values) };
    container_spec_init(&s->container);
    if (set_command(s, err) < 0 || set_isolation(s, err) < 0 || set_mounts(s, err) < 0)
        return err->code;
    return set_devices(s, err);
}

static void add_host_file(struct plugin_spec *s, const char *path)
{
    for (size_t i = 0; i < s->container.mounts_len; i++)
        if (strcmp(s->mounts[i].target, path) == 0)
            return;
    s->mounts[s->container.mounts_len++] =
        (struct container_mount){ .source = path, .target = path, .read_only = true };
}

void plugin_spec_add_standard_mounts(struct plugin_spec *s, const char *socket_dir,
                                     const char *propagated_dir)
{
    const char *propagated = sw_json_text(s->config, "PropagatedMount");

    s->mounts[s->container.mounts_len++] =
        (struct container_mount){ .source = socket_dir, .target = "/run/docker/plugins" };
    if (propagated[0] != '\0')
        s->mounts[s->container.mounts_len++] = (struct container_mount){ .source = propagated_dir,
                                                                         .target = propagated,
                                                                         .propagation = "rshared" };
    if (s->container.net_ns == CONTAINER_NS_HOST) {
        add_host_file(s, "/etc/hosts");
        add_host_file(s, "/etc/resolv.conf");
    }
}

void plugin_spec_fini(struct plugin_spec *s)
{
    json_decref(s->config);
    sw_strs_fini(&s->argv);
    sw_strs_fini(&s->env);
    sw_strs_fini(&s->capabilities);
    sw_strs_fini(&s->tmpfs_options);
    sw_free(s->mounts);
    sw_free(s->devices);
}
