/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/read/uploads.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "cli/deploy/read/inputs.h"
#include "cli/project/archive.h"
#include "cli/project/untracked.h"

static bool is_mounted(const struct deploy_source *s, const char *path)
{
    const json_t *spec, *mount;
    size_t i, k;

    json_array_foreach(s->services, i, spec)
    {
        json_array_foreach(js_get(spec, PROJECT_MOUNTS), k, mount)
        {
            SW_CLEANUP(sw_free_ptr)
            char *source = js_is(mount, "Type", "bind")
                               ? inputs_entry(s->dir, js_str(mount, "Source"))
                               : nullptr;

            if (source != nullptr && strcmp(source, path) == 0)
                return true;
        }
    }
    return false;
}

char *uploads_path(const struct deploy_source *s, const char *given)
{
    SW_CLEANUP(sw_free_ptr) char *entry = inputs_entry(s->dir, given);
    SW_CLEANUP(sw_free_ptr) char *target = inputs_path(s->dir, given);

    return strcmp(entry, target) != 0 && is_mounted(s, entry) ? sw_steal(target) : sw_steal(entry);
}

static void add_paths(const struct deploy_source *s, const struct strv *given, struct strv *out)
{
    for (size_t i = 0; i < given->n; i++) {
        if (*given->v[i] != '\0') /* an unset variable must not mean the whole project */
            strv_take(out, uploads_path(s, given->v[i]));
    }
}

void uploads_typed(const struct deploy_source *s, const char *option, struct strv *out)
{
    add_paths(s, args_list(s->command->typed, option), out);
}

/* A link has no content that the cluster could keep for a clone without it, so the stack remembers its target. */
static void read_links(const struct deploy_source *s, struct deploy_choices *c)
{
    c->links = json_object();
    for (size_t i = 0; i < c->upload.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *relative = project_relative(s->dir, c->upload.v[i]);
        char target[PATH_MAX + 1] = "";

        if (readlink(c->upload.v[i], target, PATH_MAX) > 0)
            js_put(c->links, c->upload.v[i], target);
        else if (errno == ENOENT)
            json_object_set(c->links, c->upload.v[i],
                            json_object_get(js_get(s->project.inputs, "Links"), relative));
    }
}

static void read_remembered(const struct deploy_source *s, const char *member, struct strv *out)
{
    const json_t *relative;
    size_t i;

    json_array_foreach(js_get(s->project.inputs, member), i, relative)
        strv_take(out, project_join(s->dir, js_text(relative)));
}

int uploads_read(const struct deploy_source *s, struct deploy_choices *out, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv typed = { 0 };
    json_auto_t *patterns = json_object();
    const json_t *pattern;
    const char *path;

    add_paths(s, args_list(s->command->args, "upload"), &out->upload);
    add_paths(s, args_list(s->command->args, "no-upload"), &out->no_upload);
    read_links(s, out);
    read_remembered(s, "Untracked", &out->untracked);
    read_remembered(s, "Filled", &out->filled);
    cmd_append_texts(&out->patterns, js_get(s->project.inputs, "Ignored"));
    uploads_typed(s, "no-upload", &typed);
    if (project_find_patterns(&typed, patterns, err) < 0)
        return err->code;
    json_object_foreach(patterns, path, pattern)
    {
        sw_strs_insert(&out->patterns, js_text(pattern));
        strv_add(&out->ignored, path);
    }
    return 0;
}
