/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/spec/labels.h"

#include <string.h>

void labels_each(const struct image_config *image, const Swarm__V1__ContainerConfig *b,
                 void (*visit)(void *arg, const char *key, size_t n, const char *value), void *arg)
{
    const Swarm__V1__ContainerSpec *c = b->container;

    for (size_t i = 0; image != NULL && i < image->n_labels; i++) {
        size_t n = strcspn(image->labels[i], "=");

        visit(arg, image->labels[i], n, image->labels[i] + n + 1);
    }
    for (size_t i = 0; i < c->n_labels; i++)
        visit(arg, c->labels[i]->key, strlen(c->labels[i]->key), c->labels[i]->value);
}

const char *labels_get(const Swarm__V1__ContainerSpec *c, const char *key)
{
    for (size_t i = c->n_labels; i > 0; i--)
        if (strcmp(c->labels[i - 1]->key, key) == 0)
            return c->labels[i - 1]->value;
    return NULL;
}
