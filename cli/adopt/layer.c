/* SPDX-License-Identifier: Apache-2.0
 * layer.c - what a container has changed of its image: those entries of its export. */
#include <string.h>

#include "cli/adopt/item.h"
#include "cli/adopt/relay.h"
#include "cli/base/text.h"
#include "cli/client/url.h"

#define DELETED 2 /* Kind of a change */

int layer_look(struct adopt *a, const struct item *it, struct sw_err *err)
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
            cli_printf("what it deleted of its image will be back: %s (%zu in all)", first, n));
    return 0;
}

/* A mount at /var/run/x is at /run/x in most images. */
static int add_place(struct adopt *a, const char *container, const char *path, struct strv *out,
                     struct sw_err *err)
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
            return sw_err_wrap(err, "find its mount %s", path);
        stat = client_path_stat(a->here.client);
        if (js_str(stat, "linkTarget")[0] == '/') {
            sw_buf_clear(&real);
            sw_buf_puts(&real, js_str(stat, "linkTarget"));
        }
    }
    strv_add(out, sw_buf_str(&real));
    return 0;
}

/* Mount points are among the changes. Written here, they would land on what is mounted. */
static int find_places(struct adopt *a, const struct item *it, const char *name, struct strv *out,
                       struct sw_err *err)
{
    const char *path;
    json_t *m;
    size_t i;

    json_array_foreach(js_get(it->object, "Mounts"), i, m)
    {
        if (add_place(a, name, js_str(m, "Destination"), out, err) < 0)
            return err->code;
    }
    json_object_foreach(js_get(it->object, "HostConfig.Tmpfs"), path, m)
    {
        if (add_place(a, name, path, out, err) < 0)
            return err->code;
    }
    return 0;
}

static bool is_within(const struct strv *places, const char *path)
{
    for (size_t i = 0; i < places->n; i++) {
        size_t n = strlen(places->v[i]);

        if (strncmp(path, places->v[i], n) == 0 && (path[n] == '\0' || path[n] == '/'))
            return true;
    }
    return false;
}

int layer_copy(struct adopt *a, const struct item *it, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *get = side_path("/containers/*/export", it->name);
    SW_CLEANUP(sw_free_ptr) char *put = side_path("/containers/*/archive?path=/", name);
    SW_CLEANUP(strv_fini) struct strv places = { 0 };
    json_auto_t *changes = NULL;
    json_auto_t *only = json_object();
    const struct relay r = { .from = a->there.client,
                             .get = get,
                             .to = a->here.client,
                             .method = "PUT",
                             .path = put,
                             .only = only,
                             .may_tear = it->at_work };
    const json_t *c;
    size_t i;

    if (js_bool(it->object, "HostConfig.ReadonlyRootfs"))
        return 0;
    if (side_get(&a->there, "/containers/*/changes", it->name, &changes, err) < 0 ||
        find_places(a, it, name, &places, err) < 0)
        return err->code;
    json_array_foreach(changes, i, c)
    {
        if (js_int(c, "Kind") != DELETED && !is_within(&places, js_str(c, "Path")))
            (void)json_object_set_new(only, js_str(c, "Path"), json_true());
    }
    return json_object_size(only) > 0 ? relay_run(&r, err) : 0;
}
