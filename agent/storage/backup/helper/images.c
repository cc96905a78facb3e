/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/images.h"

#include <string.h>

#include "agent/storage/backup/helper/item.h"
#include "common/json/member.h"

#define FETCH_S     3600 /* swarmd responds when it has the image */
#define IN_REGISTRY 2

#define WORKER_TAG_ERROR                                                                           \
    "only workers have this tag; on one of them, run \"swarm save IMAGE | swarm -H ssh://MANAGER " \
    "load\""

static json_t *find_previous(const struct backup *b, const char *digest)
{
    json_t *entry;
    size_t i;

    json_array_foreach(json_object_get(b->previous, "Images"), i, entry)
    {
        if (strcmp(sw_json_text(entry, "Digest"), digest) == 0 && catalog_has(&b->catalog, entry))
            return entry;
    }
    return NULL;
}

/* Return: as item_save(); IN_REGISTRY. */
static int fetch_and_save(struct backup *b, const json_t *candidate, json_t *entry,
                          struct sw_err *err)
{
    const struct engine_request fetch = {
        .method = "POST", .path = "/snapshots/images/fetch", .body = candidate, .idle_s = FETCH_S
    };
    SW_CLEANUP(sw_free_ptr) char *reference = engine_escape(sw_json_text(candidate, "Reference"));
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/images/get?names=%s", reference);
    json_auto_t *image = NULL;
    struct sw_err failure;

    if (engine_send(b->op, &fetch, &image, &failure) < 0) {
        (void)json_object_set_new(entry, "Error", operation_text(failure.msg));
        return ITEM_SOURCE_FAILED;
    }
    if (json_is_true(json_object_get(image, "InRegistry")))
        return IN_REGISTRY;
    (void)json_object_set(entry, "ImageID", json_object_get(image, "ID"));
    return item_save(b->op, &(struct engine_request){ .method = "GET", .path = path }, "image.tar",
                     entry, err);
}

static int save_image(struct backup *b, const json_t *candidate, struct sw_err *err)
{
    json_auto_t *entry = json_pack("{s:s,s:s,s:O*}", "Digest", sw_json_text(candidate, "Digest"),
                                   "Reference", sw_json_text(candidate, "Reference"), "Names",
                                   json_object_get(candidate, "Names"));
    SW_CLEANUP(sw_free_ptr) char *name = manifest_entry_name(entry);
    json_t *previous = find_previous(b, sw_json_text(entry, "Digest"));
    int r = 0;

    if (previous != NULL)
        (void)json_object_update_missing(entry, previous);
    else if (json_is_true(json_object_get(candidate, "Expected")))
        r = fetch_and_save(b, candidate, entry, err);
    else
        return 0;
    if (r == ITEM_SOURCE_FAILED)
        operation_status(b->op, name, sw_json_text(entry, "Error"));
    if (r != IN_REGISTRY)
        (void)json_array_append(json_object_get(b->manifest, "Images"), entry);
    return r < 0 ? r : 0;
}

/* A tag that only workers have cannot be saved: a restore would make it valid on every node. */
static void report_worker_tag(struct backup *b, const json_t *candidate)
{
    json_auto_t *entry =
        json_pack("{s:s,s:O*,s:s}", "Reference", sw_json_text(candidate, "Reference"), "Names",
                  json_object_get(candidate, "Names"), "Error", WORKER_TAG_ERROR);
    SW_CLEANUP(sw_free_ptr) char *name = manifest_entry_name(entry);

    if (json_is_true(json_object_get(candidate, "Required"))) {
        operation_status(b->op, name, WORKER_TAG_ERROR);
        (void)json_array_append(json_object_get(b->manifest, "Images"), entry);
    } else {
        (void)json_array_append_new(json_object_get(b->manifest, "Warnings"),
                                    json_sprintf("%s was not saved: " WORKER_TAG_ERROR, name));
    }
}

int images_save(struct backup *b, struct sw_err *err)
{
    json_auto_t *candidates = NULL;
    const json_t *candidate;
    size_t i;

    if (engine_call(b->op, "GET", "/snapshots/images", NULL, &candidates, err) < 0)
        return sw_err_wrap(err, "list the images");
    json_array_foreach(candidates, i, candidate)
    {
        if (*sw_json_text(candidate, "Digest") == '\0')
            report_worker_tag(b, candidate);
        else if (save_image(b, candidate, err) < 0)
            return err->code;
    }
    return 0;
}
