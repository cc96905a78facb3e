/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/move/left_behind.h"

#include "common/base/alloc.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/volume_nodes.h"

#define NAMED_MAX 5
#define REMEDY    "run \"swarm volume move\" or set the service label swarm.drain-volume=move"

struct names {
    struct sw_buf text;
    size_t n;
};

struct survey {
    struct sw_map seen;   /* names of volumes, borrowed from the node's description */
    struct names left;    /* their tasks start elsewhere */
    struct names awaited; /* they stay too, and their tasks wait for them */
    struct names moving;
};

static void survey_fini(struct survey *s)
{
    sw_map_fini(&s->seen);
    sw_buf_fini(&s->left.text);
    sw_buf_fini(&s->awaited.text);
    sw_buf_fini(&s->moving.text);
}

static bool waits_for_data(const Swarm__V1__Service *service)
{
    struct local_volume_policy policy;

    policy = local_volume_policy(service->spec->annotations);
    return policy.follow && policy.wait;
}

static void add_volumes(struct survey *s, struct names *list, const struct view_node *node,
                        const char *service, char *const *names, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const Swarm__V1__NodeVolume *there = local_volume_on(node, names[i]);

        if (there == NULL || there->mounted || sw_strmap_get(&s->seen, there->name) != NULL)
            continue;
        sw_strmap_set(&s->seen, there->name, s);
        if (list->n++ < NAMED_MAX)
            sw_buf_printf(&list->text, "%s%s (service %s)", list->n > 1 ? ", " : "", there->name,
                          service);
    }
}

static void add_task(struct survey *s, const struct view *v, const struct view_task *t)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };
    const Swarm__V1__Volume *slot;
    struct names *list = &s->left;

    if (t->service == NULL || !volume_nodes_has_run(t->t) ||
        t->service->s->spec->mode_case != SWARM__V1__SERVICE_SPEC__MODE_REPLICATED)
        return;
    local_volumes_of(t, &volumes);
    slot = volume_nodes_find(v, t);
    if (moving_volume_of_task(v, t) != NULL || moving_volume_keeps_task(v, t))
        list = &s->moving;
    else if (waits_for_data(t->service->s) && (slot == NULL || slot->node == t->t->node))
        list = &s->awaited;
    add_volumes(s, list, t->node, t->service->s->spec->annotations->name, volumes.names, volumes.n);
}

/* These include the slots that have no tasks any more. */
static void add_slots(struct survey *s, const struct view *v, const struct view_node *node)
{
    sw_list_each(l, view_list(v, VIEW_VOLUME))
    {
        const Swarm__V1__Volume *slot = sw_list_entry(l, struct view_object, link)->msg;
        const struct view_object *service =
            slot->node == node->o->key ? view_by_name(v, VIEW_SERVICE, slot->service) : NULL;
        struct names *list = &s->left;

        if (service == NULL)
            continue;
        if (moving_volume_has_label(service->msg))
            list = &s->moving;
        else if (waits_for_data(service->msg))
            list = &s->awaited;
        add_volumes(s, list, node, slot->service, slot->names, slot->n_names);
    }
}

static void append(struct sw_buf *out, const char *title, const struct names *list,
                   const char *advice)
{
    if (list->n == 0)
        return;
    sw_buf_printf(out, "%s%s: %s", out->len > 0 ? "; " : "", title, sw_buf_str(&list->text));
    if (list->n > NAMED_MAX)
        sw_buf_printf(out, " and %zu more", list->n - NAMED_MAX);
    sw_buf_puts(out, advice);
}

/* Return: the error of the last move that this drain started, or NULL. */
static const char *last_error(const struct view *v, const struct view_node *node)
{
    const Swarm__V1__VolumeMove *move;
    const char *error = NULL;

    for (size_t i = 0; (move = moving_volume_at(v, i)) != NULL; i++) {
        if (move->source == node->o->key && move->for_drain &&
            move->drain_version == node->n->spec_base)
            error = move->error[0] != '\0' ? move->error : NULL;
    }
    return error;
}

void left_behind_describe(const struct view *v, const struct view_node *node, struct sw_buf *out)
{
    SW_CLEANUP(survey_fini) struct survey s = { 0 };
    const char *error;

    if (!moving_volume_is_drained(node) || node->n->description == NULL ||
        node->n->description->n_volumes == 0)
        return;
    sw_list_each(l, &node->tasks) add_task(&s, v, sw_list_entry(l, struct view_task, of_node));
    add_slots(&s, v, node);
    append(out, "the drain leaves volumes behind, and their tasks start elsewhere without the data",
           &s.left, "; to avoid that, " REMEDY " before a drain");
    append(out, "the drain leaves volumes behind, and their tasks stay pending", &s.awaited,
           "; to move them, " REMEDY);
    append(out, "the drain has yet to move volumes, and their tasks stay on the node until then",
           &s.moving, "");
    error = s.moving.n > 0 ? last_error(v, node) : NULL;
    if (error != NULL)
        sw_buf_printf(out, "; the last attempt failed: %s", error);
}
