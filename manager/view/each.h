/* SPDX-License-Identifier: Apache-2.0
 * each.h - loops over the lists of the view, in order of keys. Pure.
 *
 * The first argument names the loop's variable. The others are evaluated more than once. */
#ifndef SWARM_MANAGER_VIEW_EACH_H
#define SWARM_MANAGER_VIEW_EACH_H

#include "manager/view/node_index.h"
#include "manager/view/view.h"

/* Return: the struct whose link at @offset follows @l in the list @head; NULL at the end. */
static inline void *view_each_next(const struct sw_list *head, const struct sw_list *l,
                                   size_t offset)
{
    return l->next != head ? (char *)l->next - offset : NULL;
}

#define VIEW_EACH(type, x, head, member)                                                           \
    for (type *x = view_each_next(head, head, offsetof(type, member)); x != NULL;                  \
         x = view_each_next(head, &x->member, offsetof(type, member)))
#define VIEW_EACH_AS(type, x, head, as)                                                            \
    for (type *x = as(view_each_next(head, head, offsetof(struct view_object, link))); x != NULL;  \
         x = as(view_each_next(head, &x->o->link, offsetof(struct view_object, link))))

#define view_each(o, v, kind) VIEW_EACH(struct view_object, o, view_list(v, kind), link)
#define view_each_node(n, v)                                                                       \
    VIEW_EACH_AS(struct view_node, n, view_list(v, VIEW_NODE), view_as_node)
#define view_each_service(s, v)                                                                    \
    VIEW_EACH_AS(struct view_service, s, view_list(v, VIEW_SERVICE), view_as_service)
#define view_each_task(t, v)                                                                       \
    VIEW_EACH_AS(struct view_task, t, view_list(v, VIEW_TASK), view_as_task)
#define view_each_manager(n, v) VIEW_EACH(struct view_node, n, view_managers(v), of_managers)
#define service_each_task(t, s) VIEW_EACH(struct view_task, t, &(s)->tasks, of_service)
#define node_each_task(t, n)    VIEW_EACH(struct view_task, t, &(n)->tasks, of_node)

#endif
