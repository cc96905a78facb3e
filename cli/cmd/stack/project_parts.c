/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/stack/project_parts.h"

#include <string.h>

#include "cli/base/base64.h"
#include "cli/base/text.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/stack/project_data.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/rules/limit.h"
#include "common/rules/service/project_files.h"

#define SECRETS    "TaskTemplate.ContainerSpec.Secrets"
#define PART_BYTES ((size_t)SW_SECRET_BYTES_MAX - 1024)
/* For each service, beyond the files before its last change. Every manager has them in memory. */
#define OLDER_PARTS_MAX 10
/* A newer part that no service has used may belong to a deploy that is still running. */
#define ABANDONED_NS (15 * 60 * SW_NS_PER_S)

static int list_of_stack(struct deploy *d, const char *path, json_t **out, struct sw_err *err)
{
    json_auto_t *filters = NULL;

    if (stack_filter(NULL, d->stack, &filters, err) < 0)
        return err->code;
    return cmd_list(d->cli, path, filters, out, err);
}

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

int parts_deployed(struct deploy *d, json_t **out, struct sw_err *err)
{
    json_auto_t *used = json_object();
    json_auto_t *secrets = NULL;
    const json_t *each;
    const char *name;
    size_t i;

    if (list_of_stack(d, "/secrets", &secrets, err) < 0)
        return err->code;
    json_object_foreach(d->services, name, each) add_names(used, js_get(each, "Spec." SECRETS));
    *out = json_object();
    json_array_foreach(secrets, i, each)
    {
        const char *path = path_of(each);

        name = js_str(each, "Spec.Name");
        if (path == NULL || !text_suffix(name, "-1") || json_object_get(used, name) == NULL)
            continue;
        if (json_object_get(*out, path) == NULL)
            json_object_set_new(*out, path, json_array());
        add_version(json_object_get(*out, path), each, used);
    }
    return 0;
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
            json_auto_t *stored = NULL;

            if (stack_compare_file(d, "secrets", spec, &stored, &content, err) < 0)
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
        strv_take(&d->made, cli_printf("/secrets/%s", js_str(spec, "Name")));
    }
    return project_data_permit(d, err);
}

static void add_names_of_service(json_t *names, const json_t *service)
{
    add_names(names, js_get(service, "Spec." SECRETS));
    add_names(names, js_get(service, "PreviousSpec." SECRETS));
}

/* After two bad deploys, the version that worked is only in the history. */
static int add_history(struct deploy *d, const json_t *service, json_t *needed, json_t *was_used,
                       struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *current = json_object();
    json_auto_t *history = NULL;
    size_t n_older = 0;
    bool found = false; /* the files before the last change */

    add_names(current, js_get(service, "Spec." SECRETS));
    if (json_object_size(current) == 0)
        return 0;
    url_path(&url, "/services/", js_str(service, "ID"), "/history");
    if (cli_get(d->cli, sw_buf_str(&url), &history, err) < 0)
        return err->code;
    for (size_t i = json_array_size(history); i-- > 0;) {
        json_auto_t *names = json_object();
        const json_t *value;
        const char *name;

        add_names(names, js_get(json_array_get(history, i), "Spec." SECRETS));
        json_object_foreach(names, name, value)
        {
            if (found && json_object_get(needed, name) == NULL)
                n_older++;
        }
        json_object_update(n_older > OLDER_PARTS_MAX ? was_used : needed, names);
        found |= !json_equal(names, current);
    }
    return 0;
}

static int find_needed(struct deploy *d, json_t *needed, json_t *was_used, struct sw_err *err)
{
    json_auto_t *services = NULL;
    json_auto_t *tasks = NULL;
    const json_t *each;
    size_t i;

    if (list_of_stack(d, "/services", &services, err) < 0 ||
        list_of_stack(d, "/tasks", &tasks, err) < 0)
        return err->code;
    json_array_foreach(services, i, each)
    {
        add_names_of_service(needed, each);
        if (add_history(d, each, needed, was_used, err) < 0)
            return err->code;
    }
    json_array_foreach(tasks, i, each)
    {
        if (!task_has_ended(each))
            add_names(needed, js_get(each, "Spec.ContainerSpec.Secrets"));
    }
    return 0;
}

static int remove_unused(struct deploy *d, struct sw_err *err)
{
    json_auto_t *needed = json_object();
    json_auto_t *was_used = json_object();
    json_auto_t *secrets = NULL;
    json_auto_t *info = NULL;
    const json_t *each;
    const char *name;
    size_t i;

    if (list_of_stack(d, "/secrets", &secrets, err) < 0)
        return err->code;
    if (json_array_size(secrets) == 0)
        return 0;
    if (find_needed(d, needed, was_used, err) < 0 || cli_get(d->cli, "/info", &info, err) < 0)
        return err->code;
    json_object_foreach(d->services, name, each) add_names_of_service(was_used, each);
    json_array_foreach(secrets, i, each)
    {
        SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
        int64_t age_ns = cmd_time(info, "SystemTime") - cmd_time(each, "CreatedAt");
        int r;

        name = js_str(each, "Spec.Name");
        if (path_of(each) == NULL || json_object_get(needed, name) != NULL ||
            (json_object_get(was_used, name) == NULL && age_ns < ABANDONED_NS))
            continue;
        url_path(&url, "/secrets/", js_str(each, "ID"), "");
        r = client_call(d->client, "DELETE", sw_buf_str(&url), NULL, NULL, err);
        /* The manager refuses if another deploy or an unfinished update needs it after all. */
        if (r < 0 && r != SW_E_NOT_FOUND && r != SW_E_INVALID && r != SW_E_CONFLICT)
            return r;
    }
    return 0;
}

void parts_remove_unused(struct deploy *d)
{
    struct sw_err err;

    if (remove_unused(d, &err) < 0)
        compose_warn(&stack_world, "earlier versions of the project's files were not removed: %s",
                     err.msg);
}
