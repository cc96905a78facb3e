/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/base/event/filter.h"

#include <stdio.h>
#include <string.h>

#include "common/base/macro.h"

#define NAME_MAX_BYTES 512 /* limit for an image name without its tag */

/* Actions such as "health_status: healthy" and "exec_start: sh" are matched by the part before the
 * colon. */
static bool action_matches(const struct event *e, const struct docker_filters *f)
{
    static const char *const long_ones[] = { "health_status", "exec_create", "exec_start" };
    size_t n;
    const char *const *wanted = docker_filters_get(f, "event", &n);

    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; k < SW_ARRAY_LEN(long_ones); k++) {
            if (strcmp(wanted[i], long_ones[k]) == 0)
                return docker_filters_prefix(f, "event", e->action);
        }
    }
    return docker_filters_match(f, "event", e->action);
}

/* "docker.io/library/web:1@sha256:..." -> "web". Return: @out. */
static const char *without_tag(const char *image, char out[NAME_MAX_BYTES])
{
    static const char *const familiar[] = { "docker.io/library/", "docker.io/" };
    char *slash, *end;

    for (size_t i = 0; i < SW_ARRAY_LEN(familiar); i++) {
        if (strncmp(image, familiar[i], strlen(familiar[i])) == 0) {
            image += strlen(familiar[i]);
            break;
        }
    }
    (void)snprintf(out, NAME_MAX_BYTES, "%s", image);
    out[strcspn(out, "@")] = '\0';
    slash = strrchr(out, '/');
    end = strchr(slash != NULL ? slash : out, ':');
    if (end != NULL)
        *end = '\0';
    return out;
}

static bool image_matches(const struct event *e, const struct docker_filters *f)
{
    const char *name = event_value(e, strcmp(e->type, "image") == 0 ? "name" : "image");
    char bare[NAME_MAX_BYTES];

    if (name == NULL)
        name = "";
    return docker_filters_match(f, "image", e->id) || docker_filters_match(f, "image", name) ||
           docker_filters_match(f, "image", without_tag(e->id, bare)) ||
           docker_filters_match(f, "image", without_tag(name, bare));
}

static bool objects_match(const struct event *e, const struct docker_filters *f)
{
    static const char *const kinds[] = { "daemon", "container", "plugin", "volume", "network",
                                         "node",   "service",   "secret", "config", "stack" };
    const char *name = event_value(e, "name");

    if (name == NULL)
        name = "";
    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++) {
        if (!docker_filters_prefix(f, kinds[i], e->id) && !docker_filters_prefix(f, kinds[i], name))
            return false;
    }
    return true;
}

static const char *label(const void *e, const char *name)
{
    return event_value(e, name);
}

bool event_matches(const struct event *e, const struct docker_filters *f)
{
    return action_matches(e, f) && docker_filters_match(f, "type", e->type) &&
           docker_filters_match(f, "scope", e->scope) && objects_match(e, f) &&
           image_matches(e, f) && docker_filters_labels(f, "label", label, e);
}
