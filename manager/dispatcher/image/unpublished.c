/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/image/unpublished.h"

#include <string.h>

#include "common/backup/messages.h"
#include "common/base/alloc.h"
#include "common/base/strs.h"
#include "common/rules/image_ref.h"

/* @name: a fully qualified reference to @image, of which only the repository is used. */
static Swarm__V1__BackupImage *entry_for(struct sw_map *by_digest,
                                         const struct inventory_image *image, const char *name,
                                         bool truncated)
{
    SW_CLEANUP(sw_free_ptr) char *repository = sw_strndup(name, strcspn(name, "@"));
    bool local = image->n_needs > 0 && image->origin == IMAGE_ORIGIN(LOCAL);
    bool pulled = image->n_needs > 0 && image->origin == IMAGE_ORIGIN(REGISTRY);
    bool expected = image->n_ready > 0 || truncated ||
                    (image->n_needs > 0 && (image->n_tags > 0 || !sw_list_empty(&image->listings)));
    Swarm__V1__BackupImage *entry = sw_strmap_get(by_digest, image->key);
    char *tag = strrchr(repository, ':');

    if (tag != NULL && strchr(tag, '/') == NULL)
        *tag = '\0';
    if (entry != NULL)
        return entry;
    entry = pb_new(&swarm__v1__backup_image__descriptor);
    pb_set_string(&entry->digest, image->key);
    entry->reference = sw_asprintf("%s@%s", repository, image->key);
    entry->has_names = entry->has_local = entry->has_pulled = true;
    entry->local = local;
    entry->expected = pulled ? image->n_ready > 0 : expected || local;
    entry->pulled = pulled;
    entry->required = image->n_uses > 0 && !image->pulled;
    sw_strmap_set(by_digest, image->key, entry);
    return entry;
}

static json_t *tag_json(const struct inventory_image *image, bool local)
{
    char *name = CODEC_TEXT(sw_image_name_familiar(image->reference));

    return CODEC_WRITE(backup_image_codec, Swarm__V1__BackupImage,
                       .reference = CODEC_TEXT(image->reference), .has_names = local,
                       .n_names = local, .names = &name, .pulled = !local,
                       .required = local && image->n_uses > 0 && !image->pulled);
}

json_t *unpublished_images(const struct inventory *inv, bool truncated)
{
    SW_CLEANUP(sw_map_fini) struct sw_map by_digest = { 0 };
    json_t *list = sw_allocated(json_array());
    const struct inventory_image *image;
    Swarm__V1__BackupImage *entry;

    for (size_t it = 0; (image = sw_map_next(&inv->images, &it)) != NULL;) {
        if (image->n_needs == 0 || image->digest != NULL)
            continue;
        if (strncmp(image->key, "sha256:", strlen("sha256:")) == 0)
            (void)entry_for(&by_digest, image, image->reference, truncated);
        else if (image->origin == IMAGE_ORIGIN(LOCAL))
            (void)json_array_append_new(list, tag_json(image, true));
        else if (image->origin == IMAGE_ORIGIN(REGISTRY) && image->n_uses > 0)
            (void)json_array_append_new(list, tag_json(image, false));
    }
    for (size_t it = 0; (image = sw_map_next(&inv->images, &it)) != NULL;) {
        const struct inventory_image *target =
            image->digest != NULL ? sw_strmap_get(&inv->images, image->digest) : NULL;

        if (target == NULL)
            continue;
        entry = entry_for(&by_digest, target, image->key, truncated);
        pb_add(&entry->n_names, &entry->names, sw_strdup(sw_image_name_familiar(image->key)));
    }
    for (size_t it = 0; (entry = sw_map_next(&by_digest, &it)) != NULL;) {
        (void)json_array_append_new(list, codec_write(&backup_image_codec, entry));
        pb_free(entry);
    }
    return list;
}
