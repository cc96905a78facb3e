/* SPDX-License-Identifier: Apache-2.0
 * check_labels.c - the mistakes in the labels that are settings (common/rules/settings). */
#include "cli/stackfile/check.h"

#include "cli/spec/job_mode.h"
#include "cli/spec/labels.h"

struct labeled {
    struct convert *x;
    const struct yn *labels;
};

static char *position_of(const struct yn *at)
{
    return at != NULL && at->file != NULL ? sw_asprintf("%s:%u", at->file, at->line)
                                          : sw_strdup("stack file");
}

static json_t *notes_of(struct convert *x, const char *service)
{
    json_t *all = js_obj(x->result, "settings");

    if (json_object_get(all, service) == NULL)
        json_object_set_new(all, service, json_object());
    return json_object_get(all, service);
}

static void on_mistake(void *arg, const char *key, const char *text)
{
    const struct labeled *o = arg;
    SW_CLEANUP(sw_free_ptr) char *position = position_of(yn_get(o->labels, key));
    SW_CLEANUP(sw_free_ptr) char *line = sw_asprintf("%s: %s", position, text);

    js_append_str(js_arr(o->x->result, "refusals"), line);
}

/* @service: the specification of a container's service, otherwise NULL */
static void check(struct labeled o, const json_t *spec, const json_t *service,
                  enum sw_setting_place place)
{
    SW_CLEANUP(labels_fini) struct sw_labels labels = labels_of(spec);
    SW_CLEANUP(labels_fini) struct sw_labels parent = labels_of(service);

    sw_labels_check(&labels, place, &(struct sw_label_check){ on_mistake, &o, NULL, &parent });
}

void check_service_labels(struct convert *x, const struct yn *service, const struct yn *labels,
                          const json_t *spec)
{
    const char *name = js_str(spec, "Name");
    json_auto_t *as_new = json_deep_copy(spec);

    (void)job_mode_imply_json(as_new, NULL); /* the leader checks an existing service */
    check((struct labeled){ x, labels }, as_new, NULL, SW_ON_SERVICE);
    check((struct labeled){ x, yn_get(service, "labels") },
          js_get(spec, "TaskTemplate.ContainerSpec"), spec, SW_ON_CONTAINER);
    for (size_t i = 0; i < labels->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *position = position_of(labels->items[i].value);

        if (sw_setting_find(labels->items[i].key) != NULL)
            js_put(js_obj(notes_of(x, name), "places"), labels->items[i].key, position);
    }
}

static void check_section(struct convert *x, const char *name, enum sw_setting_place place)
{
    const struct yn *section = yn_get(x->c->root, name);

    for (size_t i = 0; section != NULL && i < section->n; i++) {
        const struct yn *labels = yn_get(section->items[i].value, "labels");
        json_auto_t *spec = json_pack("{s:o}", "Labels", convert_labels(x, labels));

        check((struct labeled){ x, labels }, spec, NULL, place);
    }
}

void check_other_labels(struct convert *x)
{
    check_section(x, "networks", SW_ON_NETWORK);
    check_section(x, "volumes", SW_ON_VOLUME);
}
