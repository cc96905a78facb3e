/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/cursor.h"

#include "manager/view/view_private.h"

/* The list that a cursor follows. */
struct chain {
    const struct sw_list *head; /* NULL if its owner has been removed */
    const struct view_service *service;
    const struct view_node *node;
};

static struct chain chain_of(const struct view_cursor *c)
{
    struct chain ch = { 0 };

    if (c->owner == 0) {
        ch.head = view_list(c->view, c->kind);
        return ch;
    }
    ch.service = view_service(c->view, c->owner);
    if (ch.service != NULL) {
        ch.head = &ch.service->tasks;
        return ch;
    }
    ch.node = view_node(c->view, c->owner);
    if (ch.node != NULL)
        ch.head = &ch.node->tasks;
    return ch;
}

/* Return: the link of @o in the list, or the head if @o is NULL or not a member. */
static const struct sw_list *link_in(const struct chain *ch, const struct view_object *o)
{
    const struct view_task *t = view_as_task(o);

    if (ch->service != NULL)
        return t != NULL && t->service == ch->service ? &t->of_service : ch->head;
    if (ch->node != NULL)
        return t != NULL && t->node == ch->node ? &t->of_node : ch->head;
    return o != NULL ? &o->link : ch->head;
}

static struct view_object *object_at(const struct chain *ch, const struct sw_list *l)
{
    if (l == ch->head)
        return NULL;
    if (ch->service != NULL)
        return sw_list_entry(l, struct view_task, of_service)->o;
    if (ch->node != NULL)
        return sw_list_entry(l, struct view_task, of_node)->o;
    return sw_list_entry(l, struct view_object, link);
}

void view_cursor_open(struct view_cursor *c, const struct view *v, enum view_kind kind)
{
    view_cursor_close(c);
    /* Registering a cursor does not change the cluster state that @v holds. */
    *c = (struct view_cursor){ .view = (struct view *)(uintptr_t)v, .kind = kind };
    sw_list_push_back(&c->view->cursors, &c->link);
}

void view_cursor_open_tasks(struct view_cursor *c, const struct view *v, uint64_t owner)
{
    view_cursor_open(c, v, VIEW_TASK);
    c->owner = owner;
}

void view_cursor_close(struct view_cursor *c)
{
    if (c->view != NULL)
        sw_list_del(&c->link);
    c->view = NULL;
}

struct view_object *view_cursor_next(struct view_cursor *c)
{
    const struct chain ch = chain_of(c);
    const struct sw_list *l;
    struct view_object *o;

    if (ch.head == NULL)
        return NULL;
    l = link_in(&ch, c->anchor != 0 ? view_object(c->view, c->anchor) : NULL);
    do {
        l = l->next;
        o = object_at(&ch, l);
    } while (o != NULL && o->key <= c->key);
    if (o != NULL)
        c->anchor = c->key = o->key;
    return o;
}

void view_cursors_unlink(struct view *v, const struct view_object *o)
{
    sw_list_each(l, &v->cursors)
    {
        struct view_cursor *c = sw_list_entry(l, struct view_cursor, link);
        const struct view_object *previous;
        struct chain ch;

        if (c->anchor != o->key)
            continue;
        ch = chain_of(c);
        previous = ch.head != NULL ? object_at(&ch, link_in(&ch, o)->prev) : NULL;
        c->anchor = previous != NULL && previous->key < o->key ? previous->key : 0;
    }
}

void view_cursors_reset(struct view *v)
{
    sw_list_each(l, &v->cursors) sw_list_entry(l, struct view_cursor, link)->reset = true;
}
