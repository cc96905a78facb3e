/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/image/unpublished.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/strs.h"
#include "common/rules/image_ref.h"

/* @name: a fully qualified reference to @image, of which only the repository is used. */
static json_t *entry_for(json_t *by_digest, const struct inventory_image *image, const char *name,
                         bool truncated)
{
    SW_CLEANUP(sw_free_ptr) char *repository = sw_strndup(name, strcspn(name, "@"));
    bool local = image->n_needs > 0 && image->origin == IMAGE_ORIGIN(LOCAL);
    bool pulled = image->n_needs > 0 && image->origin == IMAGE_ORIGIN(REGISTRY);
    bool expected = image->n_ready > 0 || truncated ||
                    (image->n_needs > 0 && (image->n_tags > 0 || !sw_list_empty(&image->listings)));
    char *tag = strrchr(repository, ':');

    if (tag != NULL && strchr(tag, '/') == NULL)
        *tag = '\0';
    if (json_object_get(by_digest, image->key) == NULL)
        (void)json_object_set_new(
            by_digest, image->key,
            json_pack("{s:s,s:s++,s:[],s:b,s:b,s:b,s:b}", "Digest", image->key, "Reference",
                      repository, "@", image->key, "Names", "Local", local, "Expected",
                      pulled ? image->n_ready > 0 : expected || local, "Pulled", pulled, "Required",
                      image->n_uses > 0 && !image->pulled));
    return json_object_get(by_digest, image->key);
}

json_t *unpublished_images(const struct inventory *inv, bool truncated)
{
    json_auto_t *by_digest = json_object();
    json_t *list = sw_allocated(json_array());
    const struct inventory_image *image;
    const char *digest;
    json_t *entry;

    for (size_t it = 0; (image = sw_map_next(&inv->images, &it)) != NULL;) {
        if (image->n_needs == 0 || image->digest != NULL)
            continue;
        if (strncmp(image->key, "sha256:", strlen("sha256:")) == 0)
            (void)entry_for(by_digest, image, image->reference, truncated);
        else if (image->origin == IMAGE_ORIGIN(LOCAL))
            (void)json_array_append_new(list,
                                        json_pack("{s:s,s:[s],s:b}", "Reference", image->reference,
                                                  "Names", sw_image_name_familiar(image->reference),
                                                  "Required", image->n_uses > 0 && !image->pulled));
        else if (image->origin == IMAGE_ORIGIN(REGISTRY) && image->n_uses > 0)
            (void)json_array_append_new(
                list, json_pack("{s:s,s:b}", "Reference", image->reference, "Pulled", true));
    }
    for (size_t it = 0; (image = sw_map_next(&inv->images, &it)) != NULL;) {
        const struct inventory_image *target =
            image->digest != NULL ? sw_strmap_get(&inv->images, image->digest) : NULL;

        if (target != NULL)
            (void)json_array_append_new(
                json_object_get(entry_for(by_digest, target, image->key, truncated), "Names"),
                json_string(sw_image_name_familiar(image->key)));
    }
    json_object_foreach(by_digest, digest, entry)
    {
        (void)json_array_append(list, entry);
    }
    return list;
}
