/* SPDX-License-Identifier: Apache-2.0
 * services.c - adopt services. Stacks need no code of their own, since a stack is only a label.
 *
 * translate_hold() is used both to create a draft in swarmd and to stop a service in dockerd. */
#include <inttypes.h>
#include <string.h>

#include "cli/adopt/item.h"
#include "cli/client/poll.h"
#include "cli/client/url.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define POLL_MS       100
#define STOP_EXTRA_NS (120 * SW_NS_PER_S) /* added to the service's stop grace period */

static const struct {
    const struct kind *kind;
    const char *list, *name, *id, *path;
} contents[] = {
    { &kind_config, CONTAINER "Configs", "ConfigName", "ConfigID", "/configs/*" },
    { &kind_secret, CONTAINER "Secrets", "SecretName", "SecretID", "/secrets/*" },
};

static int list(struct adopt *a, struct sw_err *err)
{
    json_t *s;
    size_t i;

    (void)err;
    json_array_foreach(a->there.services, i, s)
    {
        struct item *it =
            item_add(a, &kind_service, js_str(s, "Spec.Name"), s, js_get(s, "Spec.Labels"));

        it->on_demand = translate_is_job(js_get(s, "Spec"));
        if (it->on_demand && !strv_has(a->o.names, it->name))
            item_note(a, it,
                      cli_strdup("a job would run again, so it is adopted only if you name it"));
        if (it->on_demand)
            strv_fini(&it->other_names);
    }
    if (a->there.services == NULL && js_str(a->there.info, "Swarm.NodeID")[0] != '\0')
        return 0; /* a worker cannot tell whether a service was removed */
    json_array_foreach(a->here.services, i, s)
    {
        const char *name = js_str(s, "Spec.Name");

        if (adopt_is_draft(a, js_get(s, "Spec.Labels")) &&
            item_find(a, &kind_service, name) == NULL)
            item_add(a, &kind_service, name, s, js_get(s, "Spec.Labels"))->gone = true;
    }
    return 0;
}

/* Returns the spec with which the service is to run, as a new reference. If the user has scaled the
 * original to 0 since the draft was made, that was done to stop it, so the draft's spec is used. */
static json_t *spec_of(const struct adopt *a, const struct item *it)
{
    const json_t *there = js_get(it->object, "Spec");
    bool emptied = !translate_wants_tasks(there) &&
                   json_object_get(js_get(there, "Labels"), LABEL_HELD) == NULL;

    if (it->gone || (it->draft != NULL && emptied))
        return translate_service(js_get(it->draft, "Spec"), a->here.networks);
    return translate_service(there, a->there.networks);
}

struct tasks {
    bool running;   /* a task runs on some node */
    bool elsewhere; /* a task runs on another node */
};

/* Containers are checked as well as tasks, because a removed service has no tasks in the API while
 * its containers are still shutting down. */
static int find_tasks(struct adopt *a, const struct item *it, struct tasks *out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *filters = json_object();
    json_auto_t *containers = NULL;
    json_auto_t *tasks = NULL;
    json_auto_t *nodes = NULL;
    const json_t *o;
    size_t i;

    *out = (struct tasks){ 0 };
    filters_set(filters, "service", js_str(it->object, "ID"));
    sw_buf_puts(&url, "/tasks");
    url_filters(&url, filters);
    if (side_get(&a->there, "/containers/json", NULL, &containers, err) < 0 ||
        (!it->gone && (side_get(&a->there, sw_buf_str(&url), NULL, &tasks, err) < 0 ||
                       side_get(&a->there, "/nodes", NULL, &nodes, err) < 0)))
        return err->code;
    json_array_foreach(containers, i, o)
    {
        out->running |= strcmp(translate_label(js_get(o, "Labels"), LABEL_SERVICE), it->name) == 0;
    }
    json_array_foreach(tasks, i, o)
    {
        const char *node = js_str(o, "NodeID");

        if (strcmp(js_str(o, "Status.State"), "running") != 0 ||
            strcmp(js_str(translate_find(nodes, "ID", node), "Status.State"), "ready") != 0)
            continue;
        out->running = true;
        out->elsewhere |= strcmp(node, js_str(a->there.info, "Swarm.NodeID")) != 0;
    }
    return 0;
}

static void find_needs(struct adopt *a, struct item *it, const json_t *spec)
{
    const json_t *o;
    size_t i;

    json_array_foreach(js_get(spec, "TaskTemplate.Networks"), i, o)
    {
        item_need(a, it, &kind_network, js_str(o, "Target"));
    }
    json_array_foreach(js_get(spec, CONTAINER "Mounts"), i, o)
    {
        item_need(a, it, &kind_volume, js_str(o, "Source"));
    }
    for (size_t k = 0; k < SW_ARRAY_LEN(contents); k++) {
        json_array_foreach(js_get(spec, contents[k].list), i, o)
        {
            item_need(a, it, contents[k].kind, js_str(o, contents[k].name));
        }
    }
}

static void add_notes(struct adopt *a, const struct item *it, const json_t *spec,
                      const json_t *image, const struct tasks *t)
{
    const json_t *mounts = js_get(spec, CONTAINER "Mounts");
    const char *path;
    json_t *o;
    size_t i;

    item_note_socket(a, it, mounts);
    if (t->elsewhere && translate_find(mounts, "Type", "volume") != NULL)
        item_note(
            a, it,
            cli_strdup("it has volumes on other nodes: run 'swarm adopt' on those nodes before "
                       "it starts here (see --no-start)"));
    json_object_foreach(js_get(image, "Config.Volumes"), path, o)
    {
        if (js_str(translate_find(mounts, "Target", path), "Source")[0] == '\0')
            item_note(a, it,
                      cli_printf("%s is not in a named volume and starts empty, as in any new task",
                                 path));
    }
    json_array_foreach(js_get(spec, "TaskTemplate.Placement.Constraints"), i, o)
    {
        const char *text = json_string_value(o);

        if (text != NULL &&
            (strstr(text, "node.labels.") != NULL || strstr(text, "node.id") != NULL))
            item_note(a, it,
                      cli_printf("it has the constraint %s, but node IDs and labels are not copied",
                                 text));
    }
}

static int examine(struct adopt *a, struct item *it, struct sw_err *err)
{
    json_t *here = translate_find(a->here.services, "Spec.Name", it->name);
    const json_t *there = it->gone ? NULL : js_get(it->object, "Spec");
    json_auto_t *spec = NULL;
    json_auto_t *image = NULL;
    struct tasks t;

    if (here != NULL && (!adopt_is_draft(a, js_get(here, "Spec.Labels")) ||
                         translate_wants_tasks(js_get(here, "Spec")))) {
        it->step = STEP_NONE;
        return 0;
    }
    it->draft = json_incref(here);
    spec = spec_of(a, it);
    if (side_get(&a->there, "/images/*/json", js_str(spec, CONTAINER "Image"), &image, err) < 0 ||
        find_tasks(a, it, &t, err) < 0)
        return err->code;
    it->active =
        t.running || translate_wants_tasks(there) || js_len(there, "EndpointSpec.Ports") > 0;
    it->runs = translate_wants_tasks(spec) || translate_is_job(spec);
    item_need(a, it, &kind_image, js_str(image, "Id"));
    find_needs(a, it, spec);
    add_notes(a, it, spec, image, &t);
    if (it->active && translate_is_job(spec))
        return sw_err_set(err, SW_E_CONFLICT, "this job is still running in Docker");
    return adopt_needs_swarm(a, err);
}

/* Changes the references to the image, configs and secrets in @spec to those valid in swarmd. */
static int resolve_references(struct adopt *a, json_t *spec, struct sw_err *err)
{
    const char *reference = js_str(spec, CONTAINER "Image");
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    json_auto_t *image = NULL;
    json_t *o;
    size_t i;

    if (side_get(&a->there, "/images/*/json", reference, &image, err) < 0 ||
        images_name_here(a, reference, js_str(image, "Id"), &name, err) < 0)
        return err->code;
    js_set_str(spec, CONTAINER "Image", name);
    for (size_t k = 0; k < SW_ARRAY_LEN(contents); k++) {
        json_array_foreach(js_get(spec, contents[k].list), i, o)
        {
            json_auto_t *here = NULL;

            if (side_get(&a->here, contents[k].path, js_str(o, contents[k].name), &here, err) < 0)
                return err->code;
            js_set_str(o, contents[k].id, js_str(here, "ID"));
        }
    }
    return 0;
}

/* The version is read again, because copying may have taken hours since the plan was made. */
static int update(const struct side *s, const char *id, const json_t *spec, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    json_auto_t *now = NULL;

    if (side_get(s, "/services/*", id, &now, err) < 0)
        return err->code;
    path = cli_printf("/services/*/update?version=%" PRId64, js_int(now, "Version.Index"));
    return side_post(s, path, id, spec, err);
}

static int make(struct adopt *a, struct item *it, struct sw_err *err)
{
    json_auto_t *spec = spec_of(a, it);

    if (resolve_references(a, spec, err) < 0)
        return err->code;
    if (it->step == STEP_DRAFT) {
        translate_hold(spec);
        (void)json_object_set(js_obj(spec, "Labels"), LABEL_DRAFT, js_get(a->there.info, "ID"));
    }
    if (it->draft != NULL)
        return update(&a->here, js_str(it->draft, "ID"), spec, err);
    /* The parameter says that no service of its stack was renamed. */
    return side_post(&a->here, "/services/create?dropped=", NULL, spec, err);
}

struct stopping {
    struct adopt *a;
    const struct item *it;
};

static int check_stopped(void *arg, struct sw_err *err)
{
    const struct stopping *s = arg;
    struct tasks t;

    if (find_tasks(s->a, s->it, &t, err) < 0)
        return poll_request_failed(err);
    if (!t.running)
        return 0;
    (void)sw_err_set(err, SW_E_DEADLINE, "timed out waiting for its tasks to stop");
    return POLL_PENDING;
}

static int stop(struct adopt *a, struct item *it, struct sw_err *err)
{
    json_auto_t *spec = json_deep_copy(js_get(it->object, "Spec"));
    int64_t end_ns = sw_mono_ns() + js_int(spec, CONTAINER "StopGracePeriod") + STOP_EXTRA_NS;
    const struct poll_options poll = { .client = a->there.client,
                                       .check = check_stopped,
                                       .arg = &(struct stopping){ a, it },
                                       .interval_ms = POLL_MS,
                                       .deadline_ns = end_ns };

    translate_hold(spec);
    if (!it->gone && !json_equal(spec, js_get(it->object, "Spec")) &&
        update(&a->there, js_str(it->object, "ID"), spec, err) < 0)
        return err->code;
    return poll_until(&poll, err);
}

const struct kind kind_service = { "service", list, examine, make, stop };
