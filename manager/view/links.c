/* SPDX-License-Identifier: Apache-2.0
 * links.c - the lists of the tasks of a service and of a node.
 *
 * Both are in order of keys. Most tasks are appended, but an old pending task may be assigned to a
 * node that has many newer ones. Each list therefore has a sparse index with about one task in
 * SAMPLE_RATE, and an insertion walks back from the next indexed task. */
#include "manager/view/view_private.h"

#define SAMPLE_RATE 16

struct task_list {
    struct sw_list *head;
    struct sorted *samples; /* key -> the task's link in this list */
    size_t link_offset;     /* of that link in struct view_task */
    uint32_t *count;
};

static struct task_list list_of_service(struct view_service *s)
{
    return (struct task_list){ &s->tasks, &sw_container_of(s, struct object_service, svc)->samples,
                               offsetof(struct view_task, of_service), &s->n_tasks };
}

static struct task_list list_of_node(struct view_node *n)
{
    return (struct task_list){ &n->tasks, &sw_container_of(n, struct object_node, node)->samples,
                               offsetof(struct view_task, of_node), &n->n_tasks };
}

static uint64_t key_at(const struct task_list *list, const struct sw_list *link)
{
    const void *task = (const char *)link - list->link_offset;

    return ((const struct object_task *)task)->o.key;
}

static bool is_sampled(uint64_t key)
{
    return sw_hash_u64(key) % SAMPLE_RATE == 0;
}

static void insert(struct task_list list, struct sw_list *link)
{
    uint64_t key = key_at(&list, link);
    struct sw_list *pos = list.head->prev;

    if (pos != list.head && key_at(&list, pos) > key) {
        struct sorted_position at = sorted_seek(list.samples, key);
        const struct sorted_entry *next = sorted_next(list.samples, &at);

        if (next != NULL)
            pos = next->value;
        while (pos != list.head && key_at(&list, pos) > key)
            pos = pos->prev;
    }
    sw_list_insert_after(pos, link);
    ++*list.count;
    if (is_sampled(key))
        (void)sorted_add(list.samples, key, link); /* a missing sample only lengthens a walk */
}

static void erase(struct task_list list, struct sw_list *link)
{
    uint64_t key = key_at(&list, link);

    if (is_sampled(key))
        sorted_remove(list.samples, key, link);
    sw_list_del(link);
    --*list.count;
}

void view_link_service(struct view_task *t, struct view_service *s)
{
    if (t->service != NULL)
        erase(list_of_service(t->service), &t->of_service);
    t->service = s;
    if (s != NULL)
        insert(list_of_service(s), &t->of_service);
}

void view_link_node(struct view_task *t, struct view_node *n)
{
    if (t->node != NULL)
        erase(list_of_node(t->node), &t->of_node);
    t->node = n;
    if (n != NULL)
        insert(list_of_node(n), &t->of_node);
}

void view_move_tasks(struct view_object *from, struct view_object *to)
{
    struct view_service *s = view_as_service(from);
    struct view_node *n = view_as_node(from);

    while (s != NULL && !sw_list_empty(&s->tasks))
        view_link_service(sw_list_entry(s->tasks.next, struct view_task, of_service),
                          view_as_service(to));
    while (n != NULL && !sw_list_empty(&n->tasks))
        view_link_node(sw_list_entry(n->tasks.next, struct view_task, of_node), view_as_node(to));
}
