/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/build/graph.h"

#include <string.h>

#include "cli/project/build_inputs.h"
#include "cli/render/gojson.h"
#include "cli/spec/imageref.h"

static json_t *member_for(const json_t *by_tag, const char *reference)
{
    SW_CLEANUP(sw_free_ptr) char *tag = imageref_tagged(reference);

    return json_object_get(by_tag, tag != NULL ? tag : reference);
}

struct build_node *build_graph_find(const struct build_graph *g, const char *reference)
{
    const json_t *index = member_for(g->tags, reference);

    return index != NULL ? &g->v[json_integer_value(index)] : NULL;
}

struct build_node *build_graph_find_main(const struct build_graph *g, const char *tag)
{
    const json_t *index = g != NULL ? json_object_get(g->main_tags, tag) : NULL;

    return index != NULL ? &g->v[json_integer_value(index)] : NULL;
}

void build_graph_free(struct build_graph *g)
{
    if (g == NULL)
        return;
    atomic_store(&g->stop, true);
    if (g->is_reading)
        (void)pthread_join(g->reader, NULL);
    for (struct build_node *n = g->v; n < g->v + g->n; n++) {
        strv_fini(&n->tags);
        json_decref(n->uses);
        json_decref(n->settings);
        json_decref(n->needs);
        json_decref(n->omitted);
        json_decref(n->files);
        json_decref(n->image);
        sw_free(n->key);
    }
    json_decref(g->sections);
    json_decref(g->tags);
    json_decref(g->main_tags);
    json_decref(g->sums);
    sw_free(g->v);
    sw_free(g);
}

/* ---- nodes ----------------------------------------------------------------------------------- */

/* A project offers each build the images of all others as contexts. Only those that it uses or declares count. */
static json_t *settings_of(const json_t *build, const json_t *uses, const json_t *owners)
{
    json_t *settings = json_deep_copy(build);
    json_t *contexts = js_obj(settings, "build.additional_contexts");
    const char *name;
    json_t *value;
    void *next;

    js_del(settings, "image");
    js_del(settings, "tags");
    js_del(settings, "needs");
    json_object_foreach_safe(contexts, next, name, value)
    {
        const char *image = build_context_image(js_text(value));

        if (uses != NULL && member_for(owners, image) != NULL &&
            json_object_get(js_get(uses, "images"), image) == NULL &&
            json_object_get(js_get(build, "needs"), image) == NULL)
            json_object_del(contexts, name);
    }
    return settings;
}

/* @owners: tag -> the service whose build gets it. @known: settings as text -> index of their node. */
static void add_build(struct build_graph *g, const char *service, json_t *build,
                      const json_t *owners, json_t *known)
{
    json_auto_t *uses = build_uses(js_get(build, "build"));
    json_auto_t *settings = settings_of(build, uses, owners);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const json_t *tag;
    size_t i;

    gojson_compact(&text, settings, true);
    json_array_foreach(js_get(build, "tags"), i, tag)
    {
        json_t *index = json_object_get(known, sw_buf_str(&text));

        if (strcmp(js_text(json_object_get(owners, js_text(tag))), service) != 0)
            continue;
        if (index == NULL) {
            index = json_integer((json_int_t)g->n);
            json_object_set_new_nocheck(known, sw_buf_str(&text), index);
            g->v[g->n++] = (struct build_node){ .service = service,
                                                .build = build,
                                                .uses = json_incref(uses),
                                                .settings = json_incref(settings),
                                                .needs = json_object() };
        }
        strv_add(&g->v[json_integer_value(index)].tags, js_text(tag));
        json_object_set(g->tags, js_text(tag), index);
    }
}

/* ---- edges ----------------------------------------------------------------------------------- */

/* A Dockerfile that names its own tag means the image that had the tag before. */
static void add_needs(const struct build_graph *g, struct build_node *n, json_t *images)
{
    const char *image;
    json_t *place;

    json_object_foreach(images, image, place)
    {
        const struct build_node *other = build_graph_find(g, image);

        if (other != NULL && other != n)
            json_object_set(n->needs, image, place);
    }
}

struct visit {
    bool begun;
    const char
        *following; /* the element of "needs" that the search is in; NULL once it has ended */
};

/* Return: a node of a cycle, which @visits describes; or NULL. */
static const struct build_node *find_cycle(const struct build_graph *g, const struct build_node *n,
                                           struct visit *visits)
{
    struct visit *v = &visits[n - g->v];
    const json_t *place;

    if (v->begun)
        return v->following != NULL ? n : NULL;
    v->begun = true;
    json_object_foreach(n->needs, v->following, place)
    {
        const struct build_node *found = find_cycle(g, build_graph_find(g, v->following), visits);

        if (found != NULL)
            return found;
    }
    return NULL;
}

static void refuse_cycle(const struct deploy_command *c, const struct build_graph *g)
{
    SW_CLEANUP(sw_free_ptr) struct visit *visits = cli_alloc((g->n + 1) * sizeof(*visits));
    SW_CLEANUP(sw_buf_fini) struct sw_buf lines = SW_BUF_INIT;
    const struct build_node *first = NULL, *n;

    for (size_t i = 0; i < g->n && first == NULL; i++)
        first = find_cycle(g, &g->v[i], visits);
    if (first == NULL)
        return;
    n = first;
    do {
        const char *image = visits[n - g->v].following;
        const struct build_node *next = build_graph_find(g, image);

        sw_buf_printf(&lines, "\n  %s: %s uses the image of %s",
                      stack_shown_path(js_text(json_object_get(n->needs, image))), n->service,
                      next->service);
        n = next;
    } while (n != first);
    deploy_refuse_at(c, "service", first->service,
                     "builds need each other's images, so none of them can be first%s",
                     sw_buf_str(&lines));
}

struct build_graph *build_graph_new(const struct deploy_command *c, json_t *sections)
{
    struct build_graph *g = cli_alloc(sizeof(*g));
    json_auto_t *owners = json_object();
    json_auto_t *known = json_object();
    const char *service;
    json_t *build, *tag;
    size_t i;

    g->v = cli_alloc((json_object_size(sections) + 1) * sizeof(*g->v));
    g->sections = json_incref(sections);
    g->tags = json_object();
    g->main_tags = json_object();
    g->sums = json_object();
    json_object_foreach(sections, service,
                        build) /* of several builds with one tag, the last gets it */
    {
        json_array_foreach(js_get(build, "tags"), i, tag) js_put(owners, js_text(tag), service);
    }
    json_object_foreach(sections, service, build) add_build(g, service, build, owners, known);
    json_object_foreach(sections, service, build)
    {
        const char *first = js_text(json_array_get(js_get(build, "tags"), 0));

        json_object_set(g->main_tags, first, json_object_get(g->tags, first));
    }
    for (struct build_node *n = g->v; n < g->v + g->n; n++) {
        /* A remote Dockerfile or an ONBUILD trigger may use a "service:" context. */
        add_needs(g, n, js_get(n->build, "needs"));
        add_needs(g, n, js_get(n->uses, "images"));
    }
    refuse_cycle(c, g);
    return g;
}
