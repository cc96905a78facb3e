/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/create/label_mistakes.h"

#include <string.h>

#include "agent/image/image.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"

struct found {
    const struct image_config *image;
    json_t *labels;
    struct sw_buf *lines;
};

static void report(void *arg, const char *key, const char *text)
{
    const struct found *f = arg;
    SW_CLEANUP(sw_free_ptr)
    char *label = sw_asprintf("%s=%s", key, json_string_value(json_object_get(f->labels, key)));

    for (size_t i = 0; f->image != NULL && i < f->image->n_labels; i++) {
        if (strcmp(f->image->labels[i], label) == 0)
            return;
    }
    sw_label_append(f->lines, key, text);
}

static void check(const json_t *object, enum sw_setting_place place,
                  const struct image_config *image, struct sw_buf *lines)
{
    struct found f = { image, json_object_get(object, "Labels"), lines };
    SW_CLEANUP(sw_free_ptr)
    struct sw_label *v = sw_calloc(json_object_size(f.labels) + 1, sizeof(*v));
    struct sw_labels labels = sw_labels_of_array("", SW_SERVICE_REPLICATED, v, 0);
    const json_t *value;
    const char *key;

    json_object_foreach(f.labels, key, value)
    {
        if (json_is_string(value))
            v[labels.n++] = (struct sw_label){ key, json_string_value(value) };
    }
    sw_labels_check(&labels, place, &(struct sw_label_check){ .report = report, .arg = &f });
}

bool create_refuse_labels(struct http_request *req, const json_t *body, enum sw_setting_place place,
                          const struct image_config *image)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf lines = SW_BUF_INIT;
    const json_t *mount;
    size_t i;

    check(body, place, image, &lines);
    json_array_foreach(json_object_get(json_object_get(body, "HostConfig"), "Mounts"), i, mount)
        check(json_object_get(mount, "VolumeOptions"), SW_ON_VOLUME, NULL, &lines);
    if (lines.len > 0)
        http_reply_error(req, 400, "%s", sw_buf_str(&lines));
    return lines.len > 0;
}
