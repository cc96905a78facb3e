/* SPDX-License-Identifier: Apache-2.0
 * origin.c - refuse a deploy from another project, and one of an older commit. */
#include "cli/deploy/check/check.h"
#include "cli/deploy/read/record.h"

static constexpr int COMMIT_CHARS = 12;

/* Return: for sw_free(). */
static char *describe_project(const struct deploy_cluster *cluster, const struct deploy_origin *o)
{
    const json_t *paths = js_get(cluster->record, "Inputs.Project.Paths");
    const char *path = js_text(json_array_get(paths, json_array_size(paths) - 1));

    switch (o->identity) {
    case IDENTITY_OTHER_DIRECTORY:
        return cli_strdup(json_array_size(paths) > 0
                              ? "a Git repository, and Git shows no commit in this directory"
                              : "another directory or machine, without Git");
    case IDENTITY_OTHER_REMOTE:
        return cli_strdup("a Git repository with another URL");
    case IDENTITY_NESTED_PATH:
    case IDENTITY_OTHER_PATH:
        return *path != '\0' ? cli_printf("the directory %s of this Git repository", path)
                             : cli_strdup("the top directory of this Git repository");
    case IDENTITY_OTHER_HISTORY:
    case IDENTITY_SAME:
        break;
    }
    return cli_strdup("another Git repository");
}

static void refuse_project(const struct deploy_cluster *cluster, const struct deploy_origin *o)
{
    const struct deploy_command *c = cluster->command;
    SW_CLEANUP(sw_free_ptr) char *project = describe_project(cluster, o);
    SW_CLEANUP(sw_free_ptr) char *command = deploy_command_line(c, "");

    deploy_refuse(c,
                  "stack %s %s another project: it was deployed from %s\n"
                  "  To run both, give this one a name of its own, with the key \"name\" in the "
                  "Compose file.\n"
                  "  To %s, type its name: %s %s",
                  c->stack, identity_replaces(o->identity) ? "belongs to" : "may belong to",
                  project,
                  js_is(cluster->record, "State", "removed")
                      ? "use the data that this stack has left"
                      : "replace the services of this stack and use its data",
                  command, c->stack);
}

static void refuse_commit(const struct deploy_cluster *cluster, const struct deploy_origin *o)
{
    const struct deploy_command *c = cluster->command;
    SW_CLEANUP(sw_free_ptr) char *running = record_commit(cluster->record);
    SW_CLEANUP(sw_free_ptr) char *command = deploy_command_line(c, "--allow-older");

    deploy_refuse(c,
                  "commit %.*s is older than %.*s, which stack %s %s\n"
                  "  To deploy the newer one, update this checkout, as with \"git pull\".\n"
                  "  To go back to the older one: %s",
                  COMMIT_CHARS, o->commit, COMMIT_CHARS, running, c->stack,
                  js_is(cluster->record, "State", "removed") ? "has last run with its data"
                                                             : "runs",
                  command);
}

void check_origin(const struct deploy_cluster *cluster, const struct deploy_origin *o)
{
    const struct deploy_command *c = cluster->command;

    if (o->identity != IDENTITY_SAME && c->typed->pos.n == 0)
        refuse_project(cluster, o);
    if (o->is_older && !args_bool(c->args, "allow-older"))
        refuse_commit(cluster, o);
}
