/* SPDX-License-Identifier: Apache-2.0
 * item.c - bookkeeping of the objects to adopt, and the API requests that all kinds share. */
#include "cli/adopt/item.h"

#include <string.h>

#include "cli/client/url.h"
#include "common/base/array.h"

struct item *item_add(struct adopt *a, const struct kind *kind, const char *name, json_t *object,
                      const json_t *labels)
{
    struct item *it = cli_alloc(sizeof(*it));

    *it = (struct item){ .kind = kind, .name = cli_strdup(name), .object = json_incref(object) };
    strv_add(&it->other_names, translate_label(labels, "com.docker.stack.namespace"));
    strv_add(&it->other_names, translate_label(labels, "com.docker.compose.project"));
    sw_array_grow(a->items, a->n_items, 1);
    a->items[a->n_items++] = it;
    return it;
}

void item_free(struct item *it)
{
    sw_free(it->name);
    strv_fini(&it->other_names);
    strv_fini(&it->users);
    strv_fini(&it->writers);
    json_decref(it->object);
    json_decref(it->draft);
    sw_free(it->id_here);
    sw_free(it->why);
    sw_free(it->needs);
    sw_free(it);
}

struct item *item_find(const struct adopt *a, const struct kind *kind, const char *name)
{
    for (size_t i = 0; i < a->n_items && name[0] != '\0'; i++) {
        struct item *it = a->items[i];

        if (it->kind == kind &&
            (strcmp(it->name, name) == 0 || strcmp(js_str(it->object, "Id"), name) == 0))
            return it;
    }
    return NULL;
}

void item_need(const struct adopt *a, struct item *it, const struct kind *kind, const char *name)
{
    struct item *other = item_find(a, kind, name);

    if (other == NULL)
        return;
    sw_array_grow(it->needs, it->n_needs, 1);
    it->needs[it->n_needs++] = other;
}

void item_fail(struct item *it, char *why)
{
    sw_free(it->why);
    it->why = why;
    it->step = STEP_FAILED;
}

bool item_check_needs(struct item *it)
{
    for (size_t i = 0; i < it->n_needs; i++) {
        const struct item *need = it->needs[i];

        if (need->step == STEP_FAILED) {
            item_fail(it, cli_printf("it needs the %s %s", need->kind->name, need->name));
            return false;
        }
    }
    return true;
}

void item_note(struct adopt *a, const struct item *it, char *text)
{
    strv_take(&a->notes, cli_printf("%s %s: %s", it->kind->name, it->name, text));
    sw_free(text);
}

void item_note_socket(struct adopt *a, const struct item *it, const json_t *mounts)
{
    if (translate_find(mounts, "Source", "/var/run/docker.sock") != NULL ||
        translate_find(mounts, "Source", "/run/docker.sock") != NULL)
        item_note(a, it,
                  cli_strdup("it mounts docker.sock, so it will talk to Docker until you remove "
                             "Docker and restart the machine"));
}

bool adopt_is_draft(const struct adopt *a, const json_t *labels)
{
    const char *of = translate_label(labels, LABEL_DRAFT);

    return of[0] != '\0' && strcmp(of, js_str(a->there.info, "ID")) == 0;
}

int adopt_needs_swarm(struct adopt *a, struct sw_err *err)
{
    static const char note[] =
        "Docker's swarm uses the default ports. Create a second swarm, then adopt again:\n"
        "    swarm init --listen-addr 0.0.0.0:2378";

    if (a->here.services != NULL)
        return 0;
    if (js_str(a->here.info, "Swarm.NodeID")[0] == '\0' && !strv_has(&a->notes, note))
        strv_add(&a->notes, note);
    return sw_err_set(err, SW_E_UNAVAILABLE, "this node is not a swarm manager");
}

bool listed_is_running(const json_t *container)
{
    const char *state = js_str(container, "State");

    return strcmp(state, "running") == 0 || strcmp(state, "paused") == 0 ||
           strcmp(state, "restarting") == 0;
}

/* "Names" also lists the container's link aliases, such as "/web/db"; they are skipped. */
const char *listed_name(const json_t *container)
{
    const json_t *name;
    size_t i;

    json_array_foreach(js_get(container, "Names"), i, name)
    {
        const char *text = json_string_value(name);

        if (text != NULL && strrchr(text, '/') == text)
            return text + 1;
    }
    return js_str(container, "Id");
}

/* ---- requests -------------------------------------------------------------------------------- */

char *side_path(const char *path, const char *name)
{
    size_t n = strcspn(path, "*");
    struct sw_buf b = SW_BUF_INIT;

    sw_buf_add(&b, path, n);
    if (path[n] == '*')
        url_path(&b, "", name, path + n + 1);
    return cli_take(&b);
}

int side_get(const struct side *s, const char *path, const char *name, json_t **out,
             struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *url = side_path(path, name);
    int r;

    *out = NULL;
    r = client_call(s->client, "GET", url, NULL, out, err);
    return r == SW_E_NOT_FOUND ? 0 : r;
}

int side_post(const struct side *s, const char *path, const char *name, const json_t *body,
              struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *url = side_path(path, name);

    return client_call(s->client, "POST", url, body, NULL, err);
}

int side_delete(const struct side *s, const char *path, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *url = side_path(path, name);
    int r = client_call(s->client, "DELETE", url, NULL, NULL, err);

    return r == SW_E_NOT_FOUND ? 0 : r;
}
