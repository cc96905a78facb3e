/* SPDX-License-Identifier: Apache-2.0
 * keys.c - warns of keys that the CDI specification does not define. They are ignored, so a
 * misspelt one leaves a container without its device, or with another. */
#include <string.h>
#include <strings.h>

#include "agent/container/cdi/priv.h"
#include "common/base/alloc.h"
#include "common/base/text.h"

#define WARNINGS_MAX 8 /* for one file */

struct key {
    const char *name;          /* NULL ends a list */
    const struct key *members; /* of the value, or of its elements; NULL if they are not checked */
};

static const struct key node_keys[] = {
    { "path", NULL },        { "hostPath", NULL },
    { "type", NULL },        { "major", NULL },
    { "minor", NULL },       { "fileMode", NULL },
    { "permissions", NULL }, { "uid", NULL },
    { "gid", NULL },         { 0 },
};
static const struct key mount_keys[] = {
    { "hostPath", NULL }, { "containerPath", NULL }, { "type", NULL }, { "options", NULL }, { 0 },
};
static const struct key hook_keys[] = {
    { "hookName", NULL }, { "path", NULL },    { "args", NULL },
    { "env", NULL },      { "timeout", NULL }, { 0 },
};
static const struct key edit_keys[] = {
    { "env", NULL },
    { "deviceNodes", node_keys },
    { "mounts", mount_keys },
    { "hooks", hook_keys },
    { "additionalGids", NULL },
    { "intelRdt", NULL },
    { "netDevices", NULL },
    { 0 },
};
static const struct key device_keys[] = {
    { "name", NULL },
    { "annotations", NULL },
    { "containerEdits", edit_keys },
    { 0 },
};
static const struct key file_keys[] = {
    { "cdiVersion", NULL },          { "kind", NULL },
    { "annotations", NULL },         { "devices", device_keys },
    { "containerEdits", edit_keys }, { 0 },
};

struct check {
    const char *path;
    struct sw_strs *warnings;
    size_t n_added;
};

/* @similar: the known key that differs only in case, or NULL. */
static void warn(struct check *c, const char *name, const char *similar)
{
    SW_CLEANUP(sw_free_ptr)
    char *text = similar != NULL ? sw_asprintf("%s: unknown key \"%s\"; did you mean \"%s\"?",
                                               c->path, name, similar)
                                 : sw_asprintf("%s: unknown key \"%.64s\"", c->path, name);

    sw_text_repair(text);
    if (c->n_added == WARNINGS_MAX || sw_strs_has(c->warnings, text))
        return;
    sw_strs_add(c->warnings, text);
    c->n_added++;
}

static void check_object(struct check *c, json_t *object, const struct key *known)
{
    const char *name;
    json_t *value;

    json_object_foreach(object, name, value)
    {
        const struct key *k = known;

        while (k->name != NULL && strcasecmp(k->name, name) != 0)
            k++;
        if (k->name == NULL || strcmp(k->name, name) != 0)
            warn(c, name, k->name);
        if (k->members == NULL)
            continue;
        check_object(c, value, k->members);
        for (size_t i = 0; i < json_array_size(value); i++)
            check_object(c, json_array_get(value, i), k->members);
    }
}

void cdi_check_keys(json_t *file, const char *path, struct sw_strs *warnings)
{
    check_object(&(struct check){ .path = path, .warnings = warnings }, file, file_keys);
}
