/* SPDX-License-Identifier: Apache-2.0
 * plan.c - select the objects to adopt, decide the step for each, and put them in order. */
#include <string.h>

#include "cli/adopt/item.h"
#include "common/base/macro.h"

/* In the order of creation: a kind depends only on itself and on those before it. */
static const struct kind *const kinds[] = { &kind_image,  &kind_network, &kind_volume,
                                            &kind_config, &kind_secret,  &kind_container,
                                            &kind_service };

/* A swarm has its own IDs for the "host" and "bridge" networks, and GET /networks does not list
 * them. Fetch those that @service refers to. */
static int add_unlisted_networks(struct side *s, const json_t *service, struct sw_err *err)
{
    const json_t *on;
    size_t i;

    json_array_foreach(js_get(service, "Spec.TaskTemplate.Networks"), i, on)
    {
        const char *id = js_str(on, "Target");
        json_t *network = NULL;

        if (translate_find(s->networks, "Id", id) == NULL &&
            side_get(s, "/networks/*", id, &network, err) < 0)
            return err->code;
        if (network != NULL)
            (void)json_array_append_new(s->networks, network);
    }
    return 0;
}

static int side_read(struct side *s, struct client *c, struct sw_err *err)
{
    s->client = c;
    if (client_call(c, "GET", "/info", NULL, &s->info, err) < 0 ||
        client_call(c, "GET", "/containers/json?all=1", NULL, &s->containers, err) < 0 ||
        client_call(c, "GET", "/networks", NULL, &s->networks, err) < 0)
        return err->code;
    if (js_bool(s->info, "Swarm.ControlAvailable") &&
        client_call(c, "GET", "/services", NULL, &s->services, err) < 0)
        return err->code;
    for (size_t i = 0; i < json_array_size(s->services); i++)
        if (add_unlisted_networks(s, json_array_get(s->services, i), err) < 0)
            return err->code;
    return 0;
}

static void side_fini(struct side *s)
{
    json_decref(s->info);
    json_decref(s->containers);
    json_decref(s->networks);
    json_decref(s->services);
}

void adopt_free(struct adopt *a)
{
    if (a == NULL)
        return;
    for (size_t i = 0; i < a->n_items; i++)
        item_free(a->items[i]);
    side_fini(&a->there);
    side_fini(&a->here);
    strv_fini(&a->notes);
    sw_free(a->items);
    sw_free(a->order);
    sw_free(a);
}

static void decide(const struct adopt *a, struct item *it)
{
    it->step = it->active || (it->runs && a->o.no_start) ? STEP_DRAFT : STEP_FINAL;
    for (size_t i = 0; i < it->n_needs; i++)
        if (it->needs[i]->step == STEP_DRAFT)
            it->step = STEP_DRAFT;
    (void)item_check_needs(it);
}

/* Adds @it to the plan, after everything that it depends on. */
static void choose(struct adopt *a, struct item *it)
{
    struct sw_err err;

    if (it->chosen)
        return;
    it->chosen = true;
    if (it->kind->examine(a, it, &err) < 0)
        item_fail(it, cli_strdup(err.msg));
    for (size_t i = 0; i < it->n_needs; i++)
        choose(a, it->needs[i]);
    if (it->step == STEP_UNDECIDED)
        decide(a, it);
    a->order[a->n_order++] = it;
}

static bool has_name(const struct item *it, const char *name)
{
    return name[0] != '\0' && (strcmp(it->name, name) == 0 || strv_has(&it->other_names, name));
}

static int choose_named(struct adopt *a, const char *name, struct sw_err *err)
{
    bool found = false;

    for (size_t i = 0; i < a->n_items; i++) {
        if (!has_name(a->items[i], name))
            continue;
        choose(a, a->items[i]);
        found = true;
    }
    return found ? 0 : sw_err_set(err, SW_E_NOT_FOUND, "Docker has nothing named \"%s\"", name);
}

/* Groups the plan by kind. All volumes must come before the containers, because copying a volume
 * again removes the draft containers that mount it. */
static void sort(struct adopt *a)
{
    struct item **sorted = cli_alloc((a->n_order + 1) * sizeof(struct item *));
    size_t n = 0;

    for (size_t k = 0; k < SW_ARRAY_LEN(kinds); k++)
        for (size_t i = 0; i < a->n_order; i++)
            if (a->order[i]->kind == kinds[k])
                sorted[n++] = a->order[i];
    sw_free(a->order);
    a->order = sorted;
}

static void choose_each(struct adopt *a, const struct kind *kind, const struct strv *names)
{
    for (size_t i = 0; i < names->n; i++) {
        struct item *it = item_find(a, kind, names->v[i]);

        if (it != NULL)
            choose(a, it);
    }
}

/* Adds the users of the selected volumes, even if the user did not name them. Draft containers are
 * removed with the old copy of the volume and must be recreated. All writers of a volume have to
 * migrate together, since the volume is not final until the last of them has stopped. */
static void choose_users(struct adopt *a)
{
    for (size_t i = 0; i < a->n_order; i++) {
        const struct item *it = a->order[i];

        if (it->step == STEP_NONE)
            continue;
        choose_each(a, &kind_container, &it->users);
        choose_each(a, &kind_container, &it->writers);
        choose_each(a, &kind_service, &it->writers);
    }
}

int adopt_plan(struct adopt **out, const struct adopt_options *o, struct sw_err *err)
{
    SW_CLEANUP(adopt_free_ptr) struct adopt *a = cli_alloc(sizeof(*a));

    a->o = *o;
    if (side_read(&a->here, o->here, err) < 0 || side_read(&a->there, o->there, err) < 0)
        return err->code;
    if (strcmp(js_str(a->here.info, "ID"), js_str(a->there.info, "ID")) == 0)
        return sw_err_set(err, SW_E_INVALID,
                          "both addresses refer to the same daemon: specify Docker's with --from "
                          "and swarmd's with --host");
    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++)
        if (kinds[i]->list(a, err) < 0)
            return sw_err_wrap(err, "list each %s", kinds[i]->name);
    a->order = cli_alloc((a->n_items + 1) * sizeof(struct item *));
    for (size_t i = 0; i < o->names->n; i++)
        if (choose_named(a, o->names->v[i], err) < 0)
            return err->code;
    for (size_t i = 0; o->names->n == 0 && i < a->n_items; i++)
        if (!a->items[i]->on_demand)
            choose(a, a->items[i]);
    choose_users(a);
    sort(a);
    *out = sw_steal(a);
    return 0;
}
