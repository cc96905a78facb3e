/* SPDX-License-Identifier: Apache-2.0
 * run.c - run the builds of a graph, each as soon as the images that it needs exist. */
#include <string.h>

#include "cli/base/text.h"
#include "cli/buildkit/listing.h"
#include "cli/client/failover.h"
#include "cli/cmd/builder/build_session.h"
#include "cli/cmd/compose/compose.h"
#include "cli/deploy/build/graph.h"
#include "cli/project/archive.h"
#include "cli/project/build_inputs.h"
#include "cli/project/path.h"
#include "cli/render/escape.h"
#include "cli/spec/imageref.h"
#include "common/base/macro.h"
#include "common/dockerfile/dockerfile.h"
#include "common/io/file.h"
#include "common/rules/image_ref.h"

#define RUNNING_MAX 8 /* each has two connections; the manager itself limits the RUN commands */

struct run {
    struct build_job job;
    struct build_node *node;
    char *shared_key;
    struct listing_omissions omit;
    struct strv recovery_keys;
    bool started;
};

struct runs {
    const struct deploy_command *command;
    const struct deploy_source *source;
    const struct deploy_cluster *cluster;
    struct build_graph *g;
    struct solver *solver;
    struct run *v;
    size_t n;
};

static void runs_fini(struct runs *all)
{
    solver_free(all->solver);
    for (size_t i = 0; i < all->n; i++) {
        build_job_fini(&all->v[i].job);
        sw_free(all->v[i].shared_key);
        strv_fini(&all->v[i].recovery_keys);
    }
    sw_free(all->v);
}

/* The record of the build gets the tag @image. Another tag of the node may later belong to another build. */
static void pin_context(const struct build_graph *g, const char *name, const char *image,
                        struct strv *words)
{
    const struct build_node *other = build_graph_find(g, image);
    SW_CLEANUP(sw_free_ptr) char *tag = imageref_tagged(image);

    if (other != NULL && *js_str(other->image, "Digest") != '\0')
        strv_take(words, cli_printf("--build-context=%s=" BUILD_IMAGE_SCHEME "%s@%s", name, tag,
                                    js_str(other->image, "Digest")));
}

/* A tag is not enough: another deploy may move it, this manager may have an older one, and --pull would look for it
 * in a registry. A context with a qualified name does not replace a stage. */
static void pin_needs(const struct build_graph *g, const struct build_node *n, struct strv *words)
{
    json_t *contexts = js_get(n->build, "build.additional_contexts");
    const char *name;
    json_t *value;

    json_object_foreach(contexts, name, value)
        pin_context(g, name, build_context_image(js_text(value)), words);
    json_object_foreach(n->needs, name, value)
    {
        SW_CLEANUP(sw_free_ptr) char *qualified = imageref_qualified(name);

        if (json_object_get(contexts, qualified) == NULL)
            pin_context(g, qualified, name, words);
    }
}

/* dockerd finds a context only by its familiar name, and replaces a stage of that name too. */
static void add_familiar_contexts(const struct build_node *n, struct strv *words)
{
    json_t *contexts = js_get(n->build, "build.additional_contexts");
    const char *name;
    json_t *value;

    json_object_foreach(contexts, name, value)
    {
        const char *familiar = sw_image_name_familiar(name);
        SW_CLEANUP(sw_free_ptr)
        char *stage =
            cli_strndup(familiar, strlen(familiar) -
                                      (text_suffix(familiar, ":latest") ? strlen(":latest") : 0));

        if (familiar != name && !js_array_has(js_get(n->uses, "stages"), stage))
            strv_take(words, cli_printf("--build-context=%s=%s", familiar, js_text(value)));
    }
}

static int open_job(const struct runs *all, struct run *r, struct sw_err *err)
{
    const struct build_node *n = r->node;
    SW_CLEANUP(args_fini) struct args args = { 0 };
    SW_CLEANUP(strv_fini) struct strv words = { 0 };

    for (size_t i = 0; i < n->tags.n; i++)
        strv_take(&words, cli_printf("--tag=%s", n->tags.v[i]));
    if (!all->cluster->is_swarmd) /* first, so that the contexts of the file replace these */
        add_familiar_contexts(n, &words);
    compose_build_options(n->build, n->service, &words);
    compose_append_option(&words, "secret", js_get(n->build, "secrets"));
    pin_needs(all->g, n, &words);
    if (args_bool(all->command->args, "pull"))
        strv_add(&words, "--pull");
    if (args_bool(all->command->args, "no-cache"))
        strv_add(&words, "--no-cache");
    if (args_bool(all->command->args, "quiet"))
        strv_add(&words, "--progress=quiet");
    strv_add(&words, js_str(n->build, "build.context"));
    if (args_parse(&args, build_options, options_count(build_options), words.v, words.n, true,
                   err) < 0)
        return err->code;
    return build_job_open(&r->job, all->command->cli, &args,
                          json_string_value(js_get(n->build, "build.dockerfile_inline")), err);
}

/* As the Dockerfile's own ignore file, that of the context needs no transfer of its own. If it is invalid, the daemon
 * requests it, and reports that. */
static void attach_ignore_file(const struct build_node *n, struct solve_request *o)
{
    const struct build_context c = { js_get(n->build, "build"), "",
                                     js_str(n->build, "build.context") };
    SW_CLEANUP(sw_free_ptr) char *path = build_context_ignore_file(&c);
    struct sw_ignore *rules = NULL;
    struct sw_err ignored;

    o->has_ignore = build_context_rules(&c, &rules, &ignored) == 0 &&
                    sw_file_read(path, DOCKERFILE_MAX, &o->ignore, &ignored) >= 0;
    sw_ignore_free(rules);
}

static int start(struct runs *all, struct run *r, struct sw_err *err)
{
    const char *context = js_str(r->node->build, "build.context");
    struct solve_request *o = &r->job.request;

    r->started = true;
    if (open_job(all, r, err) < 0)
        return err->code;
    if (*context == '/' && !o->has_ignore)
        attach_ignore_file(r->node, o);
    /* Where content decides, a checkout on any machine can use the files that the manager has. */
    if (all->cluster->uses_leader && *context == '/') {
        SW_CLEANUP(sw_free_ptr) char *relative = project_relative(all->source->dir, context);

        o->shared_key = r->shared_key = cli_printf("%s %s", all->command->stack, relative);
    }
    o->name = all->n > 1 ? r->node->service + strlen(all->command->stack) + 1 : NULL;
    json_decref(o->sums);
    o->sums = json_incref(all->g->sums);
    r->omit = (struct listing_omissions){ r->node->omitted, o->sums, &r->recovery_keys };
    o->omit = all->command->mode->speaks_as_docker ? NULL : &r->omit;
    return solver_start(all->solver, all->cluster->client, o, err) < 0
               ? sw_err_wrap(err, "failed to build")
               : 0;
}

static bool is_ready(const struct build_graph *g, const struct build_node *n)
{
    const json_t *place;
    const char *image;

    json_object_foreach(n->needs, image, place)
    {
        if (build_graph_find(g, image)->image == NULL)
            return false;
    }
    return true;
}

/* What else a remote Dockerfile needs is not known, so it is built alone, when no other build can run. */
static struct run *next_run(const struct runs *all, bool is_idle)
{
    struct run *unknown = NULL;

    for (struct run *r = all->v; r < all->v + all->n; r++) {
        if (r->started || !is_ready(all->g, r->node))
            continue;
        if (r->node->uses != NULL)
            return r;
        if (unknown == NULL)
            unknown = r;
    }
    return is_idle ? unknown : NULL;
}

/* A program such as "git describe" may have failed for that reason. */
static void mention_git(const struct runs *all, const struct build_node *n)
{
    SW_CLEANUP(sw_free_ptr) char *git = project_join(js_str(n->build, "build.context"), ".git");
    SW_CLEANUP(sw_free_ptr) char *relative = project_relative(all->source->dir, git);
    SW_CLEANUP(sw_free_ptr) char *word = project_shell_word(relative);

    if (json_is_true(json_object_get(n->omitted, git)))
        escape_print_line(stderr,
                          "The build has not got %s. If it runs git there, pass --upload %s.",
                          relative, word);
}

static int wait_for_one(struct runs *all, struct sw_err *err)
{
    const struct solve_request *o = NULL;
    json_auto_t *result = NULL;
    const int status = solver_wait(all->solver, &o, &result, err);
    struct run *r = all->v;
    struct build_node *n;

    while (&r->job.request != o)
        r++;
    n = r->node;
    for (size_t i = 0; i < r->recovery_keys.n; i++)
        compose_warn(
            &stack_world,
            "%s is a recovery key, so the build has not got it; move it out of the project",
            stack_shown_path(r->recovery_keys.v[i]));
    if (status < 0) {
        mention_git(all, n);
        (void)sw_err_wrap(err, "failed to build");
        return deploy_place_error(all->command, "service", n->service, err);
    }
    failover_note_answer(all->cluster->client);
    n->image = json_loads(js_text(json_object_get(result, "swarm.build")), 0, NULL);
    if (n->image != NULL)
        build_record(all->g, n, o->sent, n->image);
    else
        n->image =
            json_pack("{s:s}", "Id", js_text(json_object_get(result, "containerimage.digest")));
    build_job_fini(&r->job);
    return 0;
}

int build_graph_run(const struct deploy_source *source, const struct deploy_cluster *cluster,
                    struct build_graph *g, struct sw_err *err)
{
    SW_CLEANUP(runs_fini)
    struct runs all = {
        source->command, source, cluster, g, NULL, cli_alloc((g->n + 1) * sizeof(*all.v)), 0
    };
    const size_t most =
        g->parallel_limit != 0 ? SW_MIN(g->parallel_limit, (size_t)RUNNING_MAX) : RUNNING_MAX;
    size_t running = 0;

    for (struct build_node *n = g->v; n < g->v + g->n; n++) {
        if (n->image == NULL)
            all.v[all.n++].node = n;
    }
    if (all.n > 0 && solver_new(&all.solver, err) < 0)
        return err->code;
    for (size_t ended = 0; ended < all.n; ended++, running--) {
        for (struct run *r; running < most && (r = next_run(&all, running == 0)) != NULL;
             running++) {
            if (start(&all, r, err) < 0)
                return deploy_place_error(source->command, "service", r->node->service, err);
        }
        if (wait_for_one(&all, err) < 0)
            return err->code;
    }
    return 0;
}
