/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/stack/project_parts.h"

#include <string.h>

#include "cli/base/base64.h"
#include "cli/base/text.h"
#include "cli/cmd/stack/project_data.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/rules/limit.h"
#include "common/rules/service/project_files.h"

#define SECRETS    "TaskTemplate.ContainerSpec.Secrets"
#define PART_BYTES ((size_t)SW_SECRET_BYTES_MAX - 1024)

/* Return: NULL if @secret is not a part. */
static const char *path_of(const json_t *secret)
{
    return json_string_value(json_object_get(js_get(secret, "Spec.Labels"), SW_LABEL_PROJECT_PATH));
}

static void add_names(json_t *names, const json_t *refs)
{
    const json_t *ref;
    size_t i;

    json_array_foreach(refs, i, ref)
    {
        if (text_prefix(js_str(ref, "File.Name"), SW_PROJECT_PARTS))
            json_object_set(names, js_str(ref, "SecretName"), json_true());
    }
}

/* @first: a secret whose name ends with "-1". @used: the names of the parts in use. */
static void add_version(json_t *versions, const json_t *first, const json_t *used)
{
    const char *name = js_str(first, "Spec.Name");
    json_t *version = json_pack("{s:O,s:[]}", "Labels", js_get(first, "Spec.Labels"), "Parts");
    int64_t index = js_int(first, "Version.Index");

    for (size_t n = 1;; n++) {
        SW_CLEANUP(sw_free_ptr) char *part = cli_printf("%.*s%zu", (int)strlen(name) - 1, name, n);

        if (json_object_get(used, part) == NULL)
            break;
        js_append_str(js_get(version, "Parts"), part);
    }
    js_set_int(version, "Index", index);
    json_array_insert_new(versions, index >= js_int(json_array_get(versions, 0), "Index") ? 0 : 1,
                          version);
}

json_t *parts_deployed(const struct deploy *d)
{
    json_auto_t *used = json_object();
    json_t *all = json_object();
    const json_t *each;
    const char *name;

    json_object_foreach(d->services, name, each) add_names(used, js_get(each, "Spec." SECRETS));
    json_object_foreach(js_get(d->all, "secrets"), name, each)
    {
        const char *path = path_of(each);

        if (path == NULL || !text_suffix(name, "-1") || json_object_get(used, name) == NULL)
            continue;
        if (json_object_get(all, path) == NULL)
            json_object_set_new(all, path, json_array());
        add_version(json_object_get(all, path), each, used);
    }
    return all;
}

static size_t count_parts(const struct sw_buf *tar)
{
    return (tar->len + PART_BYTES - 1) / PART_BYTES;
}

static json_t *part_spec(const json_t *version, const struct sw_buf *tar, size_t index)
{
    size_t offset = index * PART_BYTES;
    SW_CLEANUP(sw_free_ptr)
    char *data = base64_encode(tar->data + offset, SW_MIN(PART_BYTES, tar->len - offset), false);

    return json_pack("{s:O,s:O,s:s}", "Name", json_array_get(js_get(version, "Parts"), index),
                     "Labels", js_get(version, "Labels"), "Data", data);
}

static bool has_labels(const json_t *version, const json_t *labels)
{
    json_auto_t *a = json_deep_copy(js_get(version, "Labels"));
    json_auto_t *b = json_deep_copy(labels);

    json_object_del(a, PARTS_LABEL_NO_PRIVATE);
    json_object_del(b, PARTS_LABEL_NO_PRIVATE);
    json_object_del(a, PARTS_LABEL_UNTRACKED);
    json_object_del(b, PARTS_LABEL_UNTRACKED);
    return json_equal(a, b);
}

int parts_find(struct deploy *d, const json_t *versions, const json_t *labels,
               const struct sw_buf *tar, json_t **out, struct sw_err *err)
{
    json_t *version;
    size_t i;

    json_array_foreach(versions, i, version)
    {
        enum stack_content content = STACK_CONTENT_SAME;

        if (js_len(version, "Parts") != count_parts(tar) || !has_labels(version, labels))
            continue;
        for (size_t k = 0; content == STACK_CONTENT_SAME && k < count_parts(tar); k++) {
            json_auto_t *spec = part_spec(version, tar, k);

            if (stack_compare_content(d, "secrets", spec, &content, err) < 0)
                return err->code;
        }
        if (content == STACK_CONTENT_SAME)
            break;
    }
    *out = json_array_get(versions, i);
    return 0;
}

json_t *parts_add(struct deploy *d, json_t *labels, const struct sw_buf *tar)
{
    json_t *version = json_pack("{s:O,s:[]}", "Labels", labels, "Parts");
    uint8_t bytes[8];
    char generation[2 * sizeof(bytes) + 1];

    sw_random(bytes, sizeof(bytes));
    sw_hex(bytes, sizeof(bytes), generation);
    if (d->parts == NULL)
        d->parts = json_array();
    for (size_t i = 0; i < count_parts(tar); i++) {
        /* The name of a secret has at most 64 characters. */
        SW_CLEANUP(sw_free_ptr)
        char *name = cli_printf("%.36s.files-%s-%zu", d->stack, generation, i + 1);

        js_append_str(js_get(version, "Parts"), name);
        json_array_append_new(d->parts, part_spec(version, tar, i));
    }
    return version;
}

void parts_refer(json_t *spec, const char *target, const json_t *version)
{
    json_t *name;
    size_t i;

    json_array_foreach(js_get(version, "Parts"), i, name)
    {
        SW_CLEANUP(sw_free_ptr)
        char *file =
            cli_printf(SW_PROJECT_PARTS "%zu-%zu%s", i + 1, js_len(version, "Parts"), target);

        json_array_append_new(js_arr(spec, SECRETS),
                              json_pack("{s:{s:s,s:s,s:s,s:i},s:O}", "File", "Name", file, "UID",
                                        "0", "GID", "0", "Mode", 0400, "SecretName", name));
    }
}

int parts_upload(struct deploy *d, struct sw_err *err)
{
    const json_t *spec;
    size_t i;

    json_array_foreach(d->parts, i, spec)
    {
        if (client_call(d->client, "POST", "/secrets/create", spec, NULL, err) < 0)
            return sw_err_wrap(
                err, "failed to send %s",
                js_text(json_object_get(js_get(spec, "Labels"), SW_LABEL_PROJECT_PATH)));
    }
    return project_data_permit(d, err);
}
