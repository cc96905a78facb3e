/* SPDX-License-Identifier: Apache-2.0
 * images.c - adopt images: save them from dockerd by ID, load them into swarmd and tag them.
 *
 * A tag that already refers to a different image in swarmd is left unchanged. */
#include <string.h>

#include "cli/adopt/item.h"
#include "cli/adopt/relay.h"
#include "cli/base/text.h"
#include "cli/client/url.h"

static const char *tag_at(const json_t *image, size_t i)
{
    const char *tag = json_string_value(json_array_get(js_get(image, "RepoTags"), i));

    return tag != NULL && tag[0] != '<' ? tag : NULL; /* "<none>:<none>" */
}

static int list(struct adopt *a, struct sw_err *err)
{
    json_auto_t *all = NULL;
    json_t *image;
    size_t i;

    if (side_get(&a->there, "/images/json?all=1", NULL, &all, err) < 0)
        return err->code;
    json_array_foreach(all, i, image)
    {
        const char *id = js_str(image, "Id");
        const char *hex = text_prefix(id, "sha256:") ? id + strlen("sha256:") : id;
        const char *tag = tag_at(image, 0);
        struct item *it = item_add(a, &kind_image, tag != NULL ? tag : hex, image, NULL);

        it->on_demand = tag == NULL || strcmp(tag, EMPTY_IMAGE) == 0;
        for (size_t k = 0; (tag = tag_at(image, k)) != NULL; k++) {
            strv_add(&it->other_names, tag);
            if (text_suffix(tag, ":latest"))
                strv_take(&it->other_names, cli_strndup(tag, strlen(tag) - strlen(":latest")));
        }
    }
    return 0;
}

/* With the containerd image store, dockerd's image ID is not the digest of the config, as it is in
 * swarmd. Images with different IDs are therefore also compared by layers and creation time. */
static bool is_same(const json_t *there, const json_t *here)
{
    return strcmp(js_str(there, "Id"), js_str(here, "Id")) == 0 ||
           (json_equal(js_get(there, "RootFS"), js_get(here, "RootFS")) &&
            json_equal(js_get(there, "Created"), js_get(here, "Created")));
}

static int examine(struct adopt *a, struct item *it, struct sw_err *err)
{
    const char *id = js_str(it->object, "Id");
    json_auto_t *there = NULL;
    json_auto_t *here = NULL;
    bool named = true;
    const char *tag;

    if (side_get(&a->there, "/images/*/json", id, &there, err) < 0 ||
        side_get(&a->here, "/images/*/json", id, &here, err) < 0)
        return err->code;
    if (here != NULL)
        it->id_here = cli_strdup(js_str(here, "Id"));
    for (size_t i = 0; (tag = tag_at(it->object, i)) != NULL; i++) {
        json_auto_t *other = NULL;

        if (side_get(&a->here, "/images/*/json", tag, &other, err) < 0)
            return err->code;
        if (other == NULL)
            named = false;
        else if (!is_same(there, other))
            item_note(
                a, it,
                cli_printf("the tag %s refers to a different image here and is not changed", tag));
        else if (it->id_here == NULL)
            it->id_here = cli_strdup(js_str(other, "Id"));
    }
    if (it->id_here != NULL && named)
        it->step = STEP_NONE;
    return 0;
}

static int load(struct adopt *a, struct item *it, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *get = side_path("/images/*/get", js_str(it->object, "Id"));
    SW_CLEANUP(sw_buf_fini) struct sw_buf answer = SW_BUF_INIT;
    SW_CLEANUP(strv_fini) struct strv lines = { 0 };
    const struct relay r = { .from = a->there.client,
                             .get = get,
                             .to = a->here.client,
                             .method = "POST",
                             .path = "/images/load?quiet=1",
                             .answer = &answer };

    if (relay_run(&r, err) < 0)
        return err->code;
    text_split(sw_buf_str(&answer), '\n', &lines);
    for (size_t i = 0; i < lines.n; i++) {
        json_auto_t *line = json_loads(lines.v[i], 0, NULL);
        const char *id = strstr(js_str(line, "stream"), "sha256:");

        if (js_get(line, "error") != NULL)
            return sw_err_set(err, SW_E_INTERNAL, "%s", js_str(line, "error"));
        if (id != NULL && it->id_here == NULL)
            it->id_here = cli_strndup(id, strcspn(id, "\n"));
    }
    return 0;
}

#define NAME_TAKEN 1

/* Tags the image as @name unless that tag is in use. Return: 0 if @name now refers to the image;
 * NAME_TAKEN if it refers to another one; < 0 on errors. */
static int add_tag(struct adopt *a, const struct item *it, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *other = NULL;

    if (side_get(&a->here, "/images/*/json", name, &other, err) < 0)
        return err->code;
    if (other != NULL)
        return strcmp(js_str(other, "Id"), it->id_here) == 0 ? 0 : NAME_TAKEN;
    url_path(&url, "/images/", it->id_here, "/tag");
    url_query(&url, "repo", name);
    return client_call(a->here.client, "POST", sw_buf_str(&url), NULL, NULL, err);
}

static int make(struct adopt *a, struct item *it, struct sw_err *err)
{
    const char *tag;

    if (it->id_here == NULL && load(a, it, err) < 0)
        return err->code;
    if (it->id_here == NULL)
        return sw_err_set(err, SW_E_PROTOCOL, "no image was loaded");
    for (size_t i = 0; (tag = tag_at(it->object, i)) != NULL; i++)
        if (add_tag(a, it, tag, err) < 0)
            return err->code;
    return 0;
}

/* The digest is removed from the reference, because a saved archive does not preserve the
 * registry's digest. The tag is added because images that a swarm pulled by digest have none. */
int images_name_here(struct adopt *a, const char *reference, const char *id, char **out,
                     struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = cli_strndup(reference, strcspn(reference, "@"));
    const struct item *it = item_find(a, &kind_image, id);
    int r;

    if (it == NULL || it->id_here == NULL) {
        *out = cli_strdup(reference);
        return 0;
    }
    r = text_prefix(name, "sha256:") ? NAME_TAKEN : add_tag(a, it, name, err);
    if (r < 0)
        return r;
    *out = cli_strdup(r == NAME_TAKEN ? it->id_here : name);
    return 0;
}

const struct kind kind_image = { "image", list, examine, make, NULL };
