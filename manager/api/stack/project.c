/* SPDX-License-Identifier: Apache-2.0
 * The member "Project" of a stack's inputs is described in cli/deploy/read/identity.h. */
#include "manager/api/stack/project.h"

#include <string.h>

#include <jansson.h>

#include "common/base/macro.h"
#include "proto/pb.h"

static constexpr size_t ENTRIES_MAX = 16;      /* of each list, as the client writes them */
static constexpr size_t REPOSITORY_CHARS = 12; /* of a remote's key; the rest is for its host */

/* Return: release with json_decref(); NULL if there is none. */
static json_t *identity_of(const Swarm__V1__Stack *s)
{
    json_auto_t *inputs = s != nullptr ? json_loads(s->inputs, 0, nullptr) : nullptr;

    return json_incref(json_object_get(inputs, "Project"));
}

static bool has_entries(const json_t *identity, const char *list)
{
    return json_array_size(json_object_get(identity, list)) > 0;
}

/* Whether two entries of @list agree in their first @n characters. */
static bool have_common(const json_t *a, const json_t *b, const char *list, size_t n)
{
    for (size_t i = 0; i < ENTRIES_MAX; i++) {
        const char *x = json_string_value(json_array_get(json_object_get(a, list), i));

        for (size_t k = 0; x != nullptr && k < ENTRIES_MAX; k++) {
            const char *y = json_string_value(json_array_get(json_object_get(b, list), k));

            if (y != nullptr && strncmp(x, y, n) == 0)
                return true;
        }
    }
    return false;
}

static bool have_common_folder(const Swarm__V1__Stack *a, const Swarm__V1__Stack *b)
{
    for (size_t i = 0; i < a->n_folders; i++) {
        for (size_t k = 0; k < b->n_folders; k++) {
            if (strcmp(a->folders[i], b->folders[k]) == 0)
                return true;
        }
    }
    return false;
}

/* Clones of one template have a common root, but other remotes. */
static bool is_same_repository(const json_t *a, const json_t *b)
{
    return have_common(a, b, "Remotes", SIZE_MAX) ||
           (have_common(a, b, "Roots", SIZE_MAX) &&
            (!has_entries(a, "Remotes") || !has_entries(b, "Remotes") ||
             have_common(a, b, "Remotes", REPOSITORY_CHARS)));
}

bool stack_project_is_same(const Swarm__V1__Stack *a, const Swarm__V1__Stack *b)
{
    json_auto_t *x = identity_of(a);
    json_auto_t *y = identity_of(b);

    /* With Git the directory says nothing, because a CI runner may use one for all repositories. */
    if (!has_entries(x, "Paths") || !has_entries(y, "Paths"))
        return have_common_folder(a, b);
    return have_common(x, y, "Paths", SIZE_MAX) && is_same_repository(x, y);
}

static bool has_same_origin(const Swarm__V1__Stack *stored, const Swarm__V1__Stack *edit)
{
    static const char *const lists[] = { "Roots", "Remotes", "Paths" };
    json_auto_t *was = identity_of(stored);
    json_auto_t *is = identity_of(edit);

    if (stored == nullptr || (was == nullptr) != (is == nullptr))
        return false;
    for (size_t i = 0; i < SW_ARRAY_LEN(lists); i++) {
        const json_t *a = json_object_get(was, lists[i]), *b = json_object_get(is, lists[i]);

        if (a != b && !json_equal(a, b))
            return false;
    }
    return has_entries(is, "Paths") || edit->n_folders == 0 ||
           (stored->n_folders > 0 && strcmp(stored->folders[stored->n_folders - 1],
                                            edit->folders[edit->n_folders - 1]) == 0);
}

void stack_project_commit(const struct view *v, const char *name, Swarm__V1__Stack *edit)
{
    const char *project = "";

    if (has_same_origin(stack_find(v, name), edit))
        return;
    resource_each(r, v, RESOURCE_STACK)
    {
        const Swarm__V1__Stack *other = stack_of(v, r);

        if (other == nullptr || strcmp(r->name, name) == 0 ||
            !(strcmp(r->name, edit->data_from) == 0 || stack_project_is_same(edit, other)))
            continue;
        project = other->project[0] != '\0' ? other->project : r->name;
        if (other->project[0] != '\0') /* further stacks may have that name already */
            break;
    }
    pb_set_string(&edit->project, strcmp(project, name) != 0 ? project : "");
}
