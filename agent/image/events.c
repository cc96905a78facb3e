/* SPDX-License-Identifier: Apache-2.0
 * events.c - image events, as dockerd emits them. Source: moby daemon/images/image_events.go. */
#include <stdio.h>
#include <string.h>

#include "agent/image/store.h"
#include "common/base/alloc.h"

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

void store_emit(const struct image_store *s, const struct image *img, const char *action,
                const char *id, const char *name)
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
    if (attributes != NULL) {
        e.attributes = attributes;
        e.n_attributes = config != NULL ? labels_of(config, attributes) : 0;
        attributes[e.n_attributes++] = (struct event_attribute){ "name", name };
        event_emit(s->opt.events, &e);
    }
    sw_free(attributes);
    image_config_free(config);
}

void store_emit_prune(const struct image_store *s, uint64_t bytes)
{
    char text[24];
    struct event_attribute reclaimed = { "reclaimed", text };
    struct event e = {
        .type = "image", .action = "prune", .attributes = &reclaimed, .n_attributes = 1
    };

    (void)snprintf(text, sizeof(text), "%llu", (unsigned long long)bytes);
    event_emit(s->opt.events, &e);
}
