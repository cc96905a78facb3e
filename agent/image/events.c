/* SPDX-License-Identifier: Apache-2.0
 * events.c - image events, as dockerd emits them. Source: moby daemon/images/image_events.go. */
#include <stdio.h>
#include <string.h>

#include "agent/image/store.h"
#include "common/base/alloc.h"

/* An event that is emitted when its change is on disk. */
struct held_event {
    struct sw_list link;
    struct event e; /* points into @texts and @attributes */
    struct sw_strs texts;
    struct event_attribute attributes[];
};

static void held_free(struct held_event *h)
{
    sw_strs_fini(&h->texts);
    sw_free(h);
}

/* Return: a copy of @text that belongs to @h; NULL if @text is NULL. */
static const char *keep(struct held_event *h, const char *text)
{
    if (text == NULL)
        return NULL;
    sw_strs_add(&h->texts, text);
    return h->texts.v[h->texts.n - 1];
}

static void hold(struct image_store *s, const struct event *e)
{
    struct held_event *h = sw_calloc(1, sizeof(*h) + e->n_attributes * sizeof(*h->attributes));

    h->e = *e;
    h->e.action = keep(h, e->action);
    h->e.id = keep(h, e->id);
    h->e.attributes = h->attributes;
    for (size_t i = 0; i < e->n_attributes; i++) {
        h->attributes[i].name = keep(h, e->attributes[i].name);
        h->attributes[i].value = keep(h, e->attributes[i].value);
    }
    sw_list_push_back(&s->events, &h->link);
}

void store_events_seal(struct image_store *s)
{
    s->n_events_writing = 0;
    sw_list_each(l, &s->events) s->n_events_writing++;
}

void store_events_release(struct image_store *s)
{
    for (; s->n_events_writing > 0; s->n_events_writing--) {
        struct held_event *h =
            sw_list_entry(sw_list_pop_front(&s->events), struct held_event, link);

        event_emit(s->opt.events, &h->e);
        held_free(h);
    }
}

void store_events_discard(struct image_store *s)
{
    for (struct sw_list *l; (l = sw_list_pop_front(&s->events)) != NULL;)
        held_free(sw_list_entry(l, struct held_event, link));
    s->n_events_writing = 0;
}

/* Converts the labels to attributes by splitting them in place at "=". @out points into @c. */
static size_t labels_of(struct image_config *c, struct event_attribute *out)
{
    for (size_t i = 0; i < c->n_labels; i++) {
        char *value = c->labels[i] + strcspn(c->labels[i], "=");

        if (*value == '=')
            *value++ = '\0';
        out[i] = (struct event_attribute){ c->labels[i], value };
    }
    return c->n_labels;
}

/* @holder: @s if the event waits for the next write, otherwise NULL. */
static void emit(const struct image_store *s, struct image_store *holder, const struct image *img,
                 const char *action, const char *id, const char *name)
{
    struct event e = { .type = "image", .action = action, .id = id != NULL ? id : img->id };
    struct event_attribute *attributes;
    struct image_config *config = NULL;
    struct sw_err ignored;

    if (s->opt.events == NULL)
        return;
    if (image_resolve(s, img->id, &config, &ignored) < 0)
        config = NULL;
    attributes = sw_calloc((config != NULL ? config->n_labels : 0) + 1, sizeof(*attributes));
    e.attributes = attributes;
    e.n_attributes = config != NULL ? labels_of(config, attributes) : 0;
    attributes[e.n_attributes++] = (struct event_attribute){ "name", name };
    if (holder != NULL)
        hold(holder, &e);
    else
        event_emit(s->opt.events, &e);
    sw_free(attributes);
    image_config_free(config);
}

void store_emit(const struct image_store *s, const struct image *img, const char *action,
                const char *id, const char *name)
{
    emit(s, NULL, img, action, id, name);
}

void store_emit_on_commit(struct image_store *s, const struct image *img, const char *action,
                          const char *id, const char *name)
{
    emit(s, s, img, action, id, name);
}

void image_emit_create(const struct image_store *s, const char *id)
{
    const struct image *img = store_by_id(s, id);

    if (img != NULL)
        store_emit(s, img, "create", NULL, id);
}

void store_emit_prune(struct image_store *s, uint64_t bytes)
{
    char text[24];
    struct event_attribute reclaimed = { "reclaimed", text };
    struct event e = {
        .type = "image", .action = "prune", .attributes = &reclaimed, .n_attributes = 1
    };

    (void)snprintf(text, sizeof(text), "%llu", (unsigned long long)bytes);
    if (s->opt.events != NULL)
        hold(s, &e);
}
