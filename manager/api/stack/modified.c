/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/stack/modified.h"

#include "manager/api/list.h"

#define WORK_FINGERPRINT ((size_t)32 * API_WORK_OBJECT)

void stack_note_service(const struct view *v, const Swarm__V1__Service *s, json_t *modified,
                        size_t *work)
{
    const char *stack = stack_name_of(s->spec->annotations);
    const Swarm__V1__StackMember *m;

    if (stack == NULL || stack_find(v, stack) == NULL)
        return;
    m = stack_member(v, s);
    *work += m != NULL && m->spec_version != s->spec_version ? WORK_FINGERPRINT : API_WORK_OBJECT;
    if (!stack_service_is_modified(v, s))
        return;
    if (json_object_get(modified, stack) == NULL)
        (void)json_object_set_new_nocheck(modified, stack, json_object());
    (void)json_object_set_new(json_object_get(modified, stack), s->spec->annotations->name,
                              json_boolean(m != NULL));
}

static const char *name_of_item(const struct view *v, uint64_t key)
{
    const Swarm__V1__StackService *item = stack_service(v, key);

    return item != NULL ? item->spec->annotations->name : "";
}

json_t *stack_modified_json(const struct view *v, const Swarm__V1__Resource *r, json_t *modified,
                            size_t *work)
{
    const Swarm__V1__Stack *s = stack_of(v, r);
    const Swarm__V1__StackManifest *m = stack_manifest(v, s, s->target);
    json_t *noted = json_object_get(modified, r->name), *names = json_array();
    const char *name;
    json_t *has_member;

    /* Until all are written, a service may differ because the stack has not reached it. */
    if (s->attempt->phase == STACK_PHASE(APPLYING) || s->attempt->is_unwritten ||
        s->attempt->kind == STACK_KIND(REMOVAL))
        return names;
    *work += (m->n_services + m->n_kept) * API_WORK_OBJECT;
    for (size_t i = 0; i < m->n_kept;
         i++) { /* the revision has them, but no deploy has written them */
        if (json_is_false(json_object_get(noted, name_of_item(v, m->kept[i]))))
            (void)json_object_del(noted, name_of_item(v, m->kept[i]));
    }
    json_object_foreach(noted, name, has_member)(void)
        json_array_append_new(names, json_string(name));
    for (size_t i = 0; i < m->n_services; i++) {
        const struct view_object *o;

        name = name_of_item(v, m->services[i]);
        o = view_by_name(v, VIEW_SERVICE, name);
        if (o == NULL || !stack_owns(r->name, view_annotations(VIEW_SERVICE, o->msg)))
            (void)json_array_append_new(names, json_string(name));
    }
    return names;
}
