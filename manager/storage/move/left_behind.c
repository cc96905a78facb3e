/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/move/left_behind.h"

#include "common/base/alloc.h"
#include "manager/storage/move/forecast.h"
#include "manager/storage/move/plan.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"

#define NAMED_MAX 5
#define LABEL     "set the service label swarm.drain-volume=move"
#define REMEDY    LABEL ", or run \"swarm volume move\""

struct names {
    struct sw_buf text;
    size_t n;
};

struct survey {
    const struct view *view;
    const struct view_node *node;
    struct sw_map seen;   /* names of volumes, borrowed from the view */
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

/* @name: borrowed from the view. */
static void add_volume(struct survey *s, struct names *list, const char *name,
                       const struct view_service *service)
{
    if (sw_strmap_get(&s->seen, name) != NULL)
        return;
    sw_strmap_set(&s->seen, name, s);
    if (list->n++ < NAMED_MAX)
        sw_buf_printf(&list->text, "%s%s (service %s)", list->n > 1 ? ", " : "", name,
                      service->s->spec->annotations->name);
}

static bool add_current(void *arg, const struct drain_forecast *f)
{
    struct survey *s = arg;
    struct names *list = f->outcome == DRAIN_LEAVES ? &s->left : &s->moving;

    add_volume(s, f->outcome == DRAIN_WAITS ? &s->awaited : list, f->volume, f->service);
    return false;
}

/* Adds a copy that its tasks have already left. */
static void add_former(struct survey *s, const Swarm__V1__Volume *record)
{
    const Swarm__V1__VolumeCopy *copy = volume_copy_on(record, s->node->o->key);

    for (size_t i = 0; copy != NULL && copy->has_data && i < copy->n_departed; i++) {
        const struct view_service *service =
            volume_user_service(s->view, record, copy->departed[i]);

        if (service != NULL)
            add_volume(s, &s->left, record->name, service);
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
    SW_CLEANUP(survey_fini) struct survey s = { .view = v, .node = node };
    bool is_down = volume_node_is_down(node);
    const char *error;

    if (!node_is_drained(view_node_msg(node)))
        return;
    /* A volume is listed once, preferably with a service that writes to it. */
    drain_forecast(&(struct drain_query){
        .view = v, .node = node, .without_targets = true, .visit = add_current, .arg = &s });
    view_each(o, v, VIEW_VOLUME) add_former(&s, o->msg);
    append(out, "the drain leaves volumes behind, and their tasks start elsewhere without the data",
           &s.left, "; to avoid that, " LABEL " before a drain");
    append(out, "the drain leaves volumes behind, and their tasks stay pending", &s.awaited,
           is_down ? "; to move them, bring the node back, then " REMEDY
                   : "; to move them, " REMEDY);
    append(out,
           is_down
               ? "the drain cannot move volumes while the node is down"
               : "the drain has yet to move volumes, and their tasks stay on the node until then",
           &s.moving, "");
    error = s.moving.n > 0 ? last_error(v, node) : NULL;
    if (error != NULL)
        sw_buf_printf(out, "; the last attempt failed: %s", error);
}
