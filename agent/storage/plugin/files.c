/* SPDX-License-Identifier: Apache-2.0
 * files.c - where the plugins' files are, reading them at startup, and removing unused ones. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/sandbox/container.h"
#include "agent/sandbox/stop_all.h"
#include "agent/storage/plugin/managed_priv.h"
#include "agent/storage/plugin/propagated.h"
#include "common/io/file.h"
#include "common/io/remove.h"
#include "common/io/work.h"
#include "common/json/member.h"
#include "common/log/log.h"

#define RECORDS "%s/plugins"
#define IMAGES  RECORDS "/image"
#define BUNDLES RECORDS "/sandboxes"
#define MOUNTS  RECORDS "/mounts"

#define STOP_ALL_MS (CONTAINER_GRACE_MS + 2000)

char *managed_record_path(const struct managed_plugins *all, const char *id)
{
    return sw_asprintf(RECORDS "/%s.json", all->o.state_dir, id);
}

char *managed_bundle(const struct managed_plugin *p)
{
    return sw_asprintf(BUNDLES "/%s", p->all->o.state_dir, sw_json_text(p->record, "Sandbox"));
}

char *managed_upper_dir(const struct managed_plugin *p)
{
    return sw_asprintf(BUNDLES "/%s/upper", p->all->o.state_dir,
                       sw_json_text(p->record, "Sandbox"));
}

char *managed_mount_dir(const struct managed_plugin *p)
{
    return sw_asprintf(MOUNTS "/%s", p->all->o.state_dir, sw_json_text(p->record, "Id"));
}

/* The ID is shortened, because the path of a socket has at most 107 bytes. */
char *managed_socket_dir(const struct managed_plugin *p)
{
    return sw_asprintf("%s/plugins/%.12s", p->all->o.run_dir, sw_json_text(p->record, "Id"));
}

char *managed_socket(const struct managed_plugin *p)
{
    SW_CLEANUP(sw_free_ptr) char *dir = managed_socket_dir(p);

    return sw_asprintf("%s/%s", dir,
                       sw_json_text(plugin_member(p->record, "Config", "Interface"), "Socket"));
}

bool managed_has_sandbox(const struct managed_plugins *all, const char *id)
{
    SW_CLEANUP(sw_free_ptr) char *bundle = sw_asprintf(BUNDLES "/%s", all->o.state_dir, id);

    return access(bundle, F_OK) == 0; /* also if the plugin's record is unreadable */
}

int managed_open_images(struct managed_plugins *all, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf(IMAGES, all->o.state_dir);
    SW_CLEANUP(sw_free_ptr) char *program = sw_asprintf("%s/swarm-unpack", all->o.libexec_dir);
    const struct image_store_options o = { .dir = dir, .unpack_path = program };

    if (all->images != NULL)
        return 0;
    if (sw_dir_make_for(dir, 0700, err) < 0)
        return err->code;
    return image_store_open(&all->images, all->o.loop, &o, err);
}

static bool is_id(const char *text, const char *suffix)
{
    return strspn(text, "0123456789abcdef") == CONTAINER_ID_CHARS &&
           strcmp(text + CONTAINER_ID_CHARS, suffix) == 0;
}

/* Lists the IDs of the entries of @dir that are named ID and @suffix. Return: 0; -errno. */
static int list_ids(const char *dir, const char *suffix, struct sw_strs *out)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    SW_CLEANUP(sw_close_ptr) int fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    const int r = fd < 0 ? -errno : sw_dir_names(fd, &names);

    for (size_t i = 0; i < names.n; i++)
        if (is_id(names.v[i], suffix))
            sw_strs_add_n(out, names.v[i], CONTAINER_ID_CHARS);
    return r;
}

/* ---- startup ---- */

typedef void record_visitor(struct managed_plugins *all, json_t *record);

static int load_record(struct managed_plugins *all, const char *id, record_visitor *visit,
                       struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = managed_record_path(all, id);
    json_auto_t *record = json_load_file(path, 0, NULL);
    json_t *config = NULL;
    char *text;
    int r;

    if (strcmp(sw_json_text(record, "Id"), id) != 0 ||
        !is_id(sw_json_text(record, "Sandbox"), "") || sw_json_text(record, "Name")[0] == '\0' ||
        !json_is_object(json_object_get(record, "Values")) ||
        !json_is_object(json_object_get(record, "Config")))
        return sw_err_set(err, SW_E_CORRUPT, "%s is damaged or unreadable", path);
    text = json_dumps(json_object_get(record, "Config"), JSON_COMPACT);
    r = plugin_config_parse(&config, text, strlen(text), err);
    free(text); /* allocated by jansson */
    if (r < 0)
        return sw_err_wrap(err, "%s", path);
    (void)json_object_set_new(record, "Config", config);
    visit(all, record);
    return 0;
}

static void load_records(struct managed_plugins *all, record_visitor *visit)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf(RECORDS, all->o.state_dir);
    SW_CLEANUP(sw_strs_fini) struct sw_strs ids = { 0 };
    const int r = list_ids(dir, ".json", &ids);
    struct sw_err err;

    if (r == -ENOENT)
        return;
    all->has_garbage = true;
    all->incomplete = r < 0;
    if (r < 0)
        log_warn("cannot read %s: %s", dir, strerror(-r));
    for (size_t i = 0; i < ids.n; i++) {
        if (load_record(all, ids.v[i], visit, &err) < 0) {
            log_warn("plugin is not loaded: %s", err.msg);
            all->incomplete = true;
        }
    }
}

static void add_record(struct managed_plugins *all, json_t *record)
{
    (void)managed_add(all, record);
}

void managed_load(struct managed_plugins *all)
{
    load_records(all, add_record);
}

/* ---- garbage ---- */

static void on_bundle_removed(int status, const struct sw_err *err, void *data)
{
    (void)data;
    if (status < 0)
        log_warn("cannot remove the sandbox of a plugin: %s", err->msg);
}

static void collect_bundles(struct managed_plugins *all)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf(BUNDLES, all->o.state_dir);
    SW_CLEANUP(sw_strs_fini) struct sw_strs ids = { 0 };
    struct sw_err err;

    (void)list_ids(dir, "", &ids);
    for (size_t i = 0; i < ids.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *bundle = sw_asprintf("%s/%s", dir, ids.v[i]);

        if (managed_find_by(all, "Sandbox", ids.v[i]) == NULL &&
            container_remove(all->o.host, ids.v[i], bundle, on_bundle_removed, NULL, &err) < 0)
            on_bundle_removed(err.code, &err, NULL);
    }
}

static void remove_mount_dir(void *path)
{
    struct sw_err err;

    if (propagated_unmount(path, &err) < 0 || sw_remove_tree(path, &err) < 0)
        log_warn("cannot remove the propagated mount of a plugin: %s", err.msg);
    sw_free(path);
}

static void collect_mount_dirs(const struct managed_plugins *all)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf(MOUNTS, all->o.state_dir);
    SW_CLEANUP(sw_strs_fini) struct sw_strs ids = { 0 };

    (void)list_ids(dir, "", &ids);
    for (size_t i = 0; i < ids.n; i++) {
        char *path = sw_asprintf("%s/%s", dir, ids.v[i]);

        if (managed_find_by(all, "Id", ids.v[i]) != NULL ||
            sw_work_detach(remove_mount_dir, path) < 0)
            sw_free(path);
    }
}

static bool is_installed(const struct image *img, void *arg)
{
    return managed_find_by(arg, "Image", img->id) != NULL;
}

void managed_collect_garbage(struct managed_plugins *all)
{
    SW_CLEANUP(image_removed_fini) struct image_removed removed = { 0 };
    struct sw_err err;

    if (!all->has_garbage || all->incomplete || !sw_list_empty(&all->ops))
        return;
    all->has_garbage = false;
    collect_bundles(all);
    collect_mount_dirs(all);
    if (managed_open_images(all, &err) < 0)
        log_warn("cannot remove the unused images of plugins: %s", err.msg);
    else
        image_prune(all->images, true, is_installed, all, &removed, NULL, NULL);
}

/* ---- shutdown of the node ---- */

static void register_record(struct managed_plugins *all, json_t *record)
{
    managed_register(&(struct managed_plugin){ .all = all, .record = record });
}

void managed_register_stored(const char *state_dir, const char *run_dir, struct plugins *plugins)
{
    struct managed_plugins all = {
        .o = { .state_dir = state_dir, .run_dir = run_dir, .plugins = plugins }
    };

    load_records(&all, register_record);
}

int managed_stop_all(const char *state_dir, const char *cgroup_parent, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *bundles = sw_asprintf(BUNDLES, state_dir);
    SW_CLEANUP(sw_free_ptr) char *mounts = sw_asprintf(MOUNTS, state_dir);
    SW_CLEANUP(sw_strs_fini) struct sw_strs ids = { 0 };
    int r = container_stop_all(bundles, cgroup_parent, STOP_ALL_MS, err);

    (void)list_ids(mounts, "", &ids);
    for (size_t i = 0; i < ids.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", mounts, ids.v[i]);

        if (propagated_unmount(path, err) < 0)
            r = err->code;
    }
    return r < 0 ? r : 0;
}
