/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/mounts/mounts.h"

#include "cli/client/concurrent/prefetch.h"
#include "cli/deploy/data/copy.h"
#include "cli/deploy/mounts/built.h"
#include "cli/project/archive.h"
#include "cli/render/escape.h"

static bool is_deployed_volume(const struct deploy_mounts *m, const char *volume)
{
    const json_t *service, *mount;
    const char *name;
    size_t i;

    json_object_foreach(m->cluster->services, name, service)
    {
        json_array_foreach(js_get(service, "Spec." PROJECT_MOUNTS), i, mount)
        {
            if (js_is(mount, "Source", volume))
                return true;
        }
    }
    return false;
}

/* Turns the volumes whose device is a path of the project into relative mounts, unless they are deployed. */
static void unbind_volumes(const struct deploy_mounts *m)
{
    json_t *spec, *mount;
    size_t i, k;

    json_array_foreach(m->services, i, spec)
    {
        json_t *places = json_object_get(m->relative, js_str(spec, "Name"));

        json_array_foreach(js_get(spec, PROJECT_MOUNTS), k, mount)
        {
            if (!js_is(mount, "Type", "volume") ||
                json_object_get(places, js_str(mount, "Target")) == NULL)
                continue;
            if (is_deployed_volume(m, js_str(mount, "Source"))) {
                json_object_del(places, js_str(mount, "Target"));
                continue;
            }
            SW_CLEANUP(sw_free_ptr)
            char *device = normalize_path(
                js_str(mount, "VolumeOptions.DriverConfig.Options.device"), m->source->dir);
            SW_CLEANUP(sw_free_ptr)
            char *path = normalize_path(js_str(mount, "VolumeOptions.Subpath"), device);

            js_set_str(mount, "Type", "bind");
            js_set_str(mount, "Source",
                       js_get(mount, "VolumeOptions.Subpath") != NULL ? path : device);
            js_del(mount, "VolumeOptions");
        }
    }
}

static void find_mounts(struct deploy_mounts *m)
{
    struct project_plan *plan = &m->plan;
    json_t *service, *spec, *mount;
    const char *name;
    size_t i, k;

    json_object_foreach(m->cluster->services, name, service)
    {
        if (!source_has_service(m->source, name))
            strv_add(&plan->omitted, name);
    }
    json_array_foreach(m->services, i, spec)
    {
        const json_t *places = json_object_get(m->relative, js_str(spec, "Name"));

        json_array_foreach(js_get(spec, PROJECT_MOUNTS), k, mount)
        {
            const char *place = json_string_value(json_object_get(places, js_str(mount, "Target")));

            if (place != NULL)
                project_plan_add(plan, (struct project_mount){
                                           spec, mount, place,
                                           project_resolve(plan->dir, js_str(mount, "Source")) });
        }
    }
}

/* An imported volume has no record until a task has used it. */
static char *copies_url(const char *stack)
{
    return cli_printf("/nodes/volumes/copies?unrecorded=%s.", stack);
}

static char *claims_url(const char *stack)
{
    return cli_printf("/stacks/%s/claims", stack);
}

void mounts_prefetch(const struct deploy_source *source, const struct deploy_cluster *cluster)
{
    SW_CLEANUP(sw_free_ptr) char *url = copies_url(source->command->stack);
    SW_CLEANUP(sw_free_ptr) char *claims = claims_url(source->command->stack);

    if (json_object_size(source->relative) == 0)
        return;
    client_prefetch(cluster->client, url);
    if (cluster->uses_leader)
        client_prefetch(cluster->client, claims);
}

/* The plan has the names of the files, and the leader replaces those that "stack claim" has given other data. Each
 * copy of such data is therefore listed again under that name, with its real one in "Volume". */
static int add_aliased_copies(struct deploy_mounts *m, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *url = claims_url(m->command->stack);
    json_auto_t *claims = nullptr;
    json_auto_t *aliased = json_array();
    json_auto_t *names = json_object();
    const json_t *alias, *copy;
    size_t i, k;

    if (m->cluster->uses_leader && cli_get(m->command->cli, url, &claims, err) < 0)
        return err->code;
    json_array_foreach(js_get(claims, "Aliases"), i, alias)
    {
        if (*js_str(alias, "Service") == '\0')
            json_object_set_new(names, js_str(alias, "Name"), json_true());
        json_array_foreach(m->copies, k, copy)
        {
            json_t *renamed;

            if (*js_str(alias, "Name") == '\0' || !js_is(copy, "Name", js_str(alias, "Source")))
                continue;
            renamed = json_deep_copy(copy);
            js_set_str(renamed, "Volume", js_str(alias, "Source"));
            js_set_str(renamed, "Name", js_str(alias, "Name"));
            json_array_append_new(aliased, renamed);
        }
    }
    for (i = json_array_size(m->copies); i-- > 0;) {
        if (json_object_get(names, js_str(json_array_get(m->copies, i), "Name")) != nullptr)
            json_array_remove(m->copies, i);
    }
    json_array_extend(m->copies, aliased);
    return 0;
}

/* A database that runs only in development has written there too. */
static void add_inactive_writable(const struct deploy_source *source, struct project_plan *plan)
{
    for (size_t i = 0; i < source->project.inactive_writable.n; i++) {
        SW_CLEANUP(sw_free_ptr)
        char *path = project_resolve(plan->dir, source->project.inactive_writable.v[i]);

        if (project_plan_mounts(plan, path))
            strv_add(&plan->writable, path);
    }
}

int mounts_place(const struct deploy_source *source, const struct deploy_cluster *cluster,
                 const struct deploy_choices *choices, struct deploy_mounts *m,
                 struct deploy_imports *imports, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *url = copies_url(source->command->stack);
    struct project_plan *plan = &m->plan;

    *m = (struct deploy_mounts){ .command = source->command,
                                 .source = source,
                                 .cluster = cluster,
                                 .choices = choices,
                                 .services = json_deep_copy(source->services),
                                 .relative = json_deep_copy(source->relative),
                                 .plan = { .stack = source->command->stack, .dir = source->dir } };
    unbind_volumes(m);
    find_mounts(m);
    imports_read(source, plan, imports);
    if (plan->n_mounts == 0)
        return 0;
    if ((cli_get(m->command->cli, url, &m->copies, err) < 0 && err->code != SW_E_NOT_FOUND) ||
        add_aliased_copies(m, err) < 0 || copy_read(m, err) < 0 ||
        project_read_git(plan, &choices->upload, choices->links, &m->git, err) < 0)
        return err->code;
    project_plan_apply(plan, cluster->services, m->copies);
    built_label_mounts(m);
    imports_relate(source, plan, imports);
    add_inactive_writable(source, plan);
    for (size_t i = 0; i < plan->notes.n; i++)
        escape_print_line(stdout, "%s", plan->notes.v[i]);
    if (plan->n_mounts > 0 && !cluster->is_swarmd) /* dockerd would mount empty volumes */
        return sw_err_set(err, SW_E_UNSUPPORTED, "%s: a relative mount needs swarmd",
                          plan->mounts[0].place);
    return 0;
}

void mounts_fini(struct deploy_mounts *m)
{
    project_plan_fini(&m->plan);
    project_git_fini(&m->git);
    json_decref(m->services);
    json_decref(m->relative);
    json_decref(m->copies);
    strv_fini(&m->excluded);
    strv_fini(&m->copied_uploads);
}
