/* SPDX-License-Identifier: Apache-2.0
 * layer.c - copy the writable layer of a container.
 *
 * The API cannot export that layer alone. The container's full export is therefore filtered down to
 * the paths that GET /containers/ID/changes reports. */
#include <string.h>

#include "cli/adopt/item.h"
#include "cli/adopt/relay.h"
#include "cli/base/text.h"
#include "cli/client/url.h"

#define DELETED 2 /* "Kind" of a deleted path in the list of changes */

int layer_examine(struct adopt *a, const struct item *it, struct sw_err *err)
{
    json_auto_t *changes = NULL;
    const char *first = NULL;
    const json_t *c;
    size_t i, n = 0;

    if (side_get(&a->there, "/containers/*/changes", it->name, &changes, err) < 0)
        return err->code;
    json_array_foreach(changes, i, c)
    {
        if (js_int(c, "Kind") == DELETED && n++ == 0)
            first = js_str(c, "Path");
    }
    if (n > 0)
        item_note(
            a, it,
            cli_printf("image files that it deleted will reappear: %s (%zu in total)", first, n));
    return 0;
}

/* Adds the mount point @path to @out with its symbolic links resolved. In most images, for example,
 * a mount at /var/run/x really is at /run/x. */
static int add_mount_point(struct adopt *a, const char *container, const char *path,
                           struct strv *out, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv parts = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf real = SW_BUF_INIT;

    text_split(path, '/', &parts);
    for (size_t i = 0; i < parts.n; i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
        json_auto_t *stat = NULL;
        int r;

        if (parts.v[i][0] == '\0')
            continue;
        sw_buf_printf(&real, "/%s", parts.v[i]);
        url_path(&url, "/containers/", container, "/archive");
        url_query(&url, "path", sw_buf_str(&real));
        r = client_call(a->here.client, "HEAD", sw_buf_str(&url), NULL, NULL, err);
        if (r < 0 && r != SW_E_NOT_FOUND)
            return sw_err_wrap(err, "resolve the mount point %s", path);
        stat = client_path_stat(a->here.client);
        if (js_str(stat, "linkTarget")[0] == '/') {
            sw_buf_clear(&real);
            sw_buf_puts(&real, js_str(stat, "linkTarget"));
        }
    }
    strv_add(out, sw_buf_str(&real));
    return 0;
}

/* Collects the container's mount points. They appear in the list of changes but must be skipped,
 * because extracting them would modify whatever is mounted there. */
static int find_mount_points(struct adopt *a, const struct item *it, const char *name,
                             struct strv *out, struct sw_err *err)
{
    const char *path;
    json_t *m;
    size_t i;

    json_array_foreach(js_get(it->object, "Mounts"), i, m)
    {
        if (add_mount_point(a, name, js_str(m, "Destination"), out, err) < 0)
            return err->code;
    }
    json_object_foreach(js_get(it->object, "HostConfig.Tmpfs"), path, m)
    {
        if (add_mount_point(a, name, path, out, err) < 0)
            return err->code;
    }
    return 0;
}

static bool is_within(const struct strv *mount_points, const char *path)
{
    for (size_t i = 0; i < mount_points->n; i++) {
        size_t n = strlen(mount_points->v[i]);

        if (strncmp(path, mount_points->v[i], n) == 0 && (path[n] == '\0' || path[n] == '/'))
            return true;
    }
    return false;
}

int layer_copy(struct adopt *a, const struct item *it, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *get = side_path("/containers/*/export", it->name);
    SW_CLEANUP(sw_free_ptr) char *put = side_path("/containers/*/archive?path=/", name);
    SW_CLEANUP(strv_fini) struct strv mount_points = { 0 };
    json_auto_t *changes = NULL;
    json_auto_t *only = json_object();
    const struct relay r = { .from = a->there.client,
                             .get = get,
                             .to = a->here.client,
                             .method = "PUT",
                             .path = put,
                             .only = only,
                             .allow_truncated = it->active };
    const json_t *c;
    size_t i;

    if (js_bool(it->object, "HostConfig.ReadonlyRootfs"))
        return 0;
    if (side_get(&a->there, "/containers/*/changes", it->name, &changes, err) < 0 ||
        find_mount_points(a, it, name, &mount_points, err) < 0)
        return err->code;
    json_array_foreach(changes, i, c)
    {
        if (js_int(c, "Kind") != DELETED && !is_within(&mount_points, js_str(c, "Path")))
            (void)json_object_set_new(only, js_str(c, "Path"), json_true());
    }
    return json_object_size(only) > 0 ? relay_run(&r, err) : 0;
}
