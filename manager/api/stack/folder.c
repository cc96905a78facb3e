/* SPDX-License-Identifier: Apache-2.0
 * folder.c - GET /stacks/folders/{digest}?services=A,B: the stacks that were deployed from a folder, and for
 * each those short names that mean one of its services. The client thus resolves all its operands in one round trip. */

#include <string.h>

#include "manager/api/api_priv.h"
#include "manager/view/stack/stack.h"

static bool has_folder(const Swarm__V1__Stack *s, const char *digest)
{
    for (size_t i = 0; s != NULL && i < s->n_folders; i++) {
        if (strcmp(s->folders[i], digest) == 0)
            return true;
    }
    return false;
}

/* A full name always wins. */
static json_t *short_names(const struct view *v, const char *stack, const char *list)
{
    json_t *found = json_array();

    for (size_t len; list != NULL && *list != '\0'; list += len + (list[len] == ',')) {
        SW_CLEANUP(sw_free_ptr)
        char *name = sw_asprintf("%s_%.*s", stack, (int)(len = strcspn(list, ",")), list);
        const char *word = name + strlen(stack) + 1;
        const struct view_object *o = view_by_name(v, VIEW_SERVICE, name);
        const char *its = o != NULL ? stack_name_of(view_annotations(VIEW_SERVICE, o->msg)) : NULL;

        if (its != NULL && strcmp(its, stack) == 0 && view_by_name(v, VIEW_SERVICE, word) == NULL)
            (void)json_array_append_new(found, json_string(word));
    }
    return found;
}

void stack_on_folder(struct http_request *req, void *arg)
{
    struct api *a = arg;
    json_t *list;

    if (!api_enter_reading(a, req))
        return;
    list = json_array();
    for (const Swarm__V1__Resource *r = resource_after(a->view, RESOURCE_STACK, 0); r != NULL;
         r = resource_after(a->view, RESOURCE_STACK, r->meta->key)) {
        if (has_folder(stack_of(a->view, r), http_arg(req, "digest")))
            (void)json_array_append_new(
                list, json_pack("{s:s,s:o}", "Name", r->name, "Services",
                                short_names(a->view, r->name, http_query(req, "services"))));
    }
    http_reply_json(req, 200, list);
}
