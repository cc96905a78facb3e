/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/plan/plan.h"

#include "cli/deploy/plan/steps.h"
#include "cli/spec/job_mode.h"
#include "cli/spec/ports.h"
#include "cli/stackfile/single_host.h"
#include "common/rules/service/cron.h"

static void adapt_to_existing(struct deploy_plan *p, json_t *spec)
{
    const json_t *stored = cluster_spec(p->cluster, spec);

    /* Also in a new service, so that a repeated deploy sends the same revision. */
    if (p->cluster->uses_leader || stored != nullptr)
        ports_mark_default(js_get(spec, "EndpointSpec.Ports"));
    if (job_mode_imply_json(spec, stored))
        strv_take(&p->warnings, cli_printf("service %s: update_config is ignored, because " SW_CRON
                                           " makes it a job",
                                           js_str(spec, "Name")));
}

static struct deploy_plan begin(const struct deploy_source *source,
                                const struct deploy_cluster *cluster, const json_t *services)
{
    struct deploy_plan p = { .command = source->command,
                             .source = source,
                             .cluster = cluster,
                             .services = json_deep_copy(services),
                             .networks = json_deep_copy(source->networks) };
    json_t *spec;
    size_t i;

    json_array_foreach(p.services, i, spec) adapt_to_existing(&p, spec);
    return p;
}

/* The volumes named in @ignored tie no services together. */
static void group_volumes(struct deploy_plan *p, const struct strv *ignored)
{
    if (p->cluster->is_swarmd)
        compose_group_volumes(p->services, p->cluster->services, ignored, &p->placement_warnings);
}

struct deploy_plan plan_as_docker(const struct deploy_source *source,
                                  const struct deploy_cluster *cluster)
{
    return begin(source, cluster, source->services);
}

struct deploy_plan plan_stack_file(const struct deploy_source *source,
                                   const struct deploy_cluster *cluster)
{
    struct deploy_plan p = begin(source, cluster, source->services);

    group_volumes(&p, &(struct strv){ 0 });
    return p;
}

static void refer_to_files(struct deploy_plan *p, const struct deploy_files *files)
{
    json_t *spec;
    size_t i;

    json_array_foreach(p->services, i, spec)
    {
        json_auto_t *references =
            json_deep_copy(json_object_get(files->references, js_str(spec, "Name")));

        if (references != nullptr)
            json_array_extend(js_arr(spec, "TaskTemplate.ContainerSpec.Secrets"), references);
    }
}

/* As in Compose, a network with a "name" that exists is used as it is. */
static void omit_foreign_networks(struct deploy_plan *p)
{
    for (size_t i = json_array_size(p->networks); i-- > 0;) {
        if (cluster_has_foreign_network(p->cluster, js_str(json_array_get(p->networks, i), "Name")))
            json_array_remove(p->networks, i);
    }
}

static void remember_path(const struct deploy_mounts *m, json_t *inputs, const char *member,
                          const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *relative = project_relative(m->source->dir, path);

    if (!js_array_has(js_get(inputs, member), relative))
        js_append_str(js_arr(inputs, member), relative);
}

static void remember_choices(const struct deploy_mounts *m, const struct deploy_files *files,
                             json_t *inputs)
{
    const char *path;
    json_t *target;

    js_del(inputs, "Ignored");
    js_del(inputs, "Links");
    js_del(inputs, "Filled");
    for (size_t i = 0; i < files->filled.n; i++)
        remember_path(m, inputs, "Filled", files->filled.v[i]);
    for (size_t i = 0; i < m->choices->patterns.n; i++)
        js_append_str(js_arr(inputs, "Ignored"), m->choices->patterns.v[i]);
    for (size_t i = 0; i < files->untracked.n; i++) {
        SW_CLEANUP(sw_free_ptr)
        char *relative = project_relative(m->source->dir, files->untracked.v[i]);

        json_object_del(js_get(inputs, "Uploads"), relative);
        remember_path(m, inputs, "Untracked", files->untracked.v[i]);
    }
    json_object_foreach(m->choices->links, path, target)
    {
        SW_CLEANUP(sw_free_ptr) char *relative = project_relative(m->source->dir, path);

        json_object_set(js_obj(inputs, "Links"), relative, target);
    }
}

static json_t *inputs_to_remember(const struct deploy_mounts *m, const struct deploy_files *files,
                                  const struct deploy_imports *imports)
{
    json_t *inputs = json_deep_copy(m->source->project.inputs);
    json_t *uploads = js_obj(inputs, "Uploads");

    remember_choices(m, files, inputs);
    for (size_t i = 0; i < imports->n; i++) {
        if (imports->v[i].path != nullptr)
            json_object_set_new(uploads, imports->v[i].shown, json_false());
    }
    for (size_t i = 0; i < m->excluded.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *relative = project_relative(m->source->dir, m->excluded.v[i]);

        json_object_set_new(uploads, relative, json_false());
    }
    for (size_t i = 0; i < files->spent.n; i++) {
        SW_CLEANUP(sw_free_ptr)
        char *relative = project_relative(m->source->dir, files->spent.v[i]);

        json_object_del(uploads, relative);
    }
    return inputs;
}

struct deploy_plan plan_project(const struct deploy_mounts *mounts,
                                const struct deploy_files *files,
                                const struct deploy_imports *imports)
{
    struct deploy_plan p = begin(mounts->source, mounts->cluster, mounts->services);

    refer_to_files(&p, files);
    plan_set_defaults(&p, mounts->relative);
    group_volumes(&p, &mounts->plan.files_only);
    omit_foreign_networks(&p);
    p.inputs = inputs_to_remember(mounts, files, imports);
    return p;
}

void plan_fini(struct deploy_plan *p)
{
    json_decref(p->services);
    json_decref(p->networks);
    json_decref(p->inputs);
    strv_fini(&p->keep_replicas);
    strv_fini(&p->notes);
    strv_fini(&p->warnings);
    strv_fini(&p->placement_warnings);
}

/* Only the leader can wait with the removal until the rest works. */
bool plan_prunes(const struct deploy_plan *p, const char *service)
{
    return !source_has_service(p->source, service) &&
           (args_bool(p->command->args, "prune") ||
            (p->command->mode->prunes && p->cluster->is_swarmd &&
             !strv_has(&p->source->project.inactive, service)));
}
