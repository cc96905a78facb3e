/* SPDX-License-Identifier: Apache-2.0
 * volumes.c - adopt volumes and copy their contents.
 *
 * The API can read and write a volume only through a container. For the duration of the copy, each
 * daemon therefore gets a carrier: a helper container that mounts the volume and is never started.
 * The carrier in swarmd is created together with the volume and removed last, so a leftover carrier
 * identifies an incomplete copy. */
#include <string.h>

#include "cli/adopt/item.h"
#include "cli/adopt/relay.h"
#include "cli/base/text.h"
#include "common/tar/tar.h"

#define MOUNT_POINT "/swarm-adopt"

static int list(struct adopt *a, struct sw_err *err)
{
    json_auto_t *all = NULL;
    json_t *v;
    size_t i;

    if (side_get(&a->there, "/volumes", NULL, &all, err) < 0)
        return err->code;
    json_array_foreach(js_get(all, "Volumes"), i, v)
    {
        struct item *it = item_add(a, &kind_volume, js_str(v, "Name"), v, js_get(v, "Labels"));

        it->on_demand = translate_is_id(it->name);
    }
    return 0;
}

/* A volume with a "device" option mounts data that lives elsewhere (a file server, a host
 * directory, a tmpfs). Only its definition is copied. */
static bool has_files(const struct item *it)
{
    return js_get(it->object, "Options.device") == NULL;
}

/* Services are checked as well as containers, because a service may be between two tasks. */
static void find_writers(const struct side *s, const char *name, struct strv *out)
{
    const json_t *o;
    size_t i;

    json_array_foreach(s->containers, i, o)
    {
        if (listed_is_running(o) &&
            js_bool(translate_find(js_get(o, "Mounts"), "Name", name), "RW"))
            strv_add(out, listed_name(o));
    }
    json_array_foreach(s->services, i, o)
    {
        const json_t *m = translate_find(js_get(o, "Spec." CONTAINER "Mounts"), "Source", name);

        if (m != NULL && !js_bool(m, "ReadOnly") && translate_wants_tasks(js_get(o, "Spec")))
            strv_add(out, js_str(o, "Spec.Name"));
    }
}

/* A volume in swarmd may be replaced only if it is a draft or an incomplete copy, and only if all
 * the containers that mount it are our own drafts or helpers. These are collected in @it->users. */
static bool may_replace(struct adopt *a, struct item *it, const json_t *here)
{
    bool ours = adopt_is_draft(a, js_get(here, "Labels"));
    bool used = false;
    const json_t *c;
    size_t i;

    json_array_foreach(a->here.containers, i, c)
    {
        if (translate_find(js_get(c, "Mounts"), "Name", it->name) == NULL)
            continue;
        ours |= json_object_get(js_get(c, "Labels"), LABEL_CARRIER) != NULL;
        if (strcmp(js_str(c, "State"), "created") == 0 &&
            (adopt_is_draft(a, js_get(c, "Labels")) || text_suffix(listed_name(c), TEMP_SUFFIX)))
            strv_add(&it->users, listed_name(c));
        else
            used = true;
    }
    if (ours && used)
        item_note(a, it,
                  cli_strdup("the earlier copy is in use here and lacks Docker's later changes"));
    return ours && !used;
}

static int examine(struct adopt *a, struct item *it, struct sw_err *err)
{
    const char *driver = js_str(it->object, "Driver");
    json_auto_t *here = NULL;

    if (side_get(&a->here, "/volumes/*", it->name, &here, err) < 0)
        return err->code;
    if (here != NULL && !may_replace(a, it, here)) {
        it->step = STEP_NONE;
        return 0;
    }
    if (strcmp(driver, "local") != 0)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "add the volume plugin %s to swarmd, and create the volume first",
                          driver);
    it->draft = sw_steal(here);
    if (has_files(it))
        find_writers(&a->there, it->name, &it->writers);
    it->active = it->writers.n > 0;
    return 0;
}

/* ---- carriers -------------------------------------------------------------------------------- */

static ssize_t empty_archive(void *arg, char *out, size_t room)
{
    size_t *left = arg;
    size_t n = room < *left ? room : *left;

    memset(out, 0, n);
    *left -= n;
    return (ssize_t)n;
}

/* Creates a carrier, importing an empty image first if necessary. @mount: borrowed; its "Target" is
 * set here. */
static int carrier_make(const struct side *s, const char *name, json_t *mount, struct sw_err *err)
{
    size_t left = (size_t)2 * TAR_BLOCK;
    const struct client_stream import = { .method = "POST",
                                          .path = "/images/create?fromSrc=-&repo=" EMPTY_IMAGE,
                                          .upload_fd = -1,
                                          .on_upload = empty_archive,
                                          .content_type = "application/x-tar",
                                          .arg = &left };
    json_auto_t *body = json_pack("{s:s, s:[s], s:{s:s}, s:{s:s, s:[O]}}", "Image", EMPTY_IMAGE,
                                  "Cmd", "none", "Labels", LABEL_CARRIER, "", "HostConfig",
                                  "NetworkMode", "none", "Mounts", mount);
    json_auto_t *image = NULL;

    js_set_str(mount, "Target", MOUNT_POINT);
    if (side_delete(s, "/containers/*", name, err) < 0 ||
        side_get(s, "/images/*/json", EMPTY_IMAGE, &image, err) < 0 ||
        (image == NULL && client_stream(s->client, &import, err) < 0))
        return err->code;
    return side_post(s, "/containers/create?name=*", name, body, err);
}

static int carrier_remove(const struct side *s, const char *name, struct sw_err *err)
{
    struct sw_err ignored; /* another volume's leftover carrier may still use the image */
    int r = side_delete(s, "/containers/*", name, err);

    (void)side_delete(s, "/images/*", EMPTY_IMAGE, &ignored);
    return r;
}

static int copy(struct adopt *a, const struct item *it, const char *carrier, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *get = side_path("/containers/*/archive?path=" MOUNT_POINT, carrier);
    SW_CLEANUP(sw_free_ptr) char *put = side_path("/containers/*/archive?path=/", carrier);
    json_auto_t *mount = json_pack("{s:s, s:s}", "Type", "volume", "Source", it->name);
    json_t *labels = js_obj(mount, "VolumeOptions.Labels");
    const struct relay r = { .from = a->there.client,
                             .get = get,
                             .to = a->here.client,
                             .method = "PUT",
                             .path = put,
                             .allow_truncated = it->active };

    (void)json_object_update(labels, js_get(it->object, "Labels"));
    if (it->step == STEP_DRAFT)
        (void)json_object_set(labels, LABEL_DRAFT, js_get(a->there.info, "ID"));
    for (size_t i = 0; i < it->users.n; i++)
        if (side_delete(&a->here, "/containers/*", it->users.v[i], err) < 0)
            return err->code;
    if ((it->draft != NULL && side_delete(&a->here, "/volumes/*", it->name, err) < 0) ||
        carrier_make(&a->here, carrier, mount, err) < 0 || relay_run(&r, err) < 0)
        return err->code;
    return carrier_remove(&a->here, carrier, err);
}

static int make(struct adopt *a, struct item *it, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *carrier = cli_printf("%s.volume" TEMP_SUFFIX, it->name);
    json_auto_t *body = NULL;
    struct sw_err later;
    int r;

    if (!has_files(it)) {
        body = json_pack("{s:s, s:O?, s:O}", "Name", it->name, "Labels",
                         js_get(it->object, "Labels"), "DriverOpts", js_get(it->object, "Options"));
        return side_post(&a->here, "/volumes/create", NULL, body, err);
    }
    body = json_pack("{s:s, s:s, s:b, s:{s:b}}", "Type", "volume", "Source", it->name, "ReadOnly",
                     true, "VolumeOptions", "NoCopy", true);
    r = carrier_make(&a->there, carrier, body, err);
    if (r == 0)
        r = copy(a, it, carrier, err);
    if (carrier_remove(&a->there, carrier, &later) < 0)
        (void)fprintf(stderr, "The helper container %s could not be removed from Docker: %s\n",
                      carrier, later.msg);
    return r;
}

const struct kind kind_volume = { "volume", list, examine, make, NULL };
