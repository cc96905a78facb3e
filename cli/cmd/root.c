/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/root.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "cli/cmd/builder/build.h"
#include "cli/cmd/complete.h"
#include "cli/cmd/https/route.h"
#include "cli/cmd/image/image.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/stack/stack.h"
#include "cli/cmd/system/system.h"
#include "cli/deploy/deploy.h"
#include "common/base/macro.h"

#define GROUP(n, text)                                                                             \
    {                                                                                              \
        .name = #n, .summary = (text), .subs = cmd_##n                                             \
    }

const struct command root_groups[] = {
    GROUP(address, "Manage floating addresses"),
    GROUP(alert, "Manage webhooks for alerts"),
    { .name = "builder",
      .aliases = "buildx",
      .summary = "Manage builds (alias: buildx)",
      .subs = cmd_builder },
    GROUP(cert, "Manage TLS certificates for HTTPS"),
    { .name = "compose",
      .summary = "Run multi-container applications on this node",
      .options = compose_options,
      .subs = cmd_compose },
    GROUP(config, "Manage Swarm configs"),
    GROUP(container, "Manage containers"),
    GROUP(context, "Manage contexts"),
    GROUP(https, "Manage the HTTPS proxy"),
    GROUP(image, "Manage images"),
    GROUP(network, "Manage networks"),
    GROUP(node, "Manage Swarm nodes"),
    GROUP(plugin, "Manage volume plugins"),
    GROUP(route, "List HTTPS routes"),
    GROUP(secret, "Manage Swarm secrets"),
    GROUP(service, "Manage Swarm services"),
    GROUP(snapshot, "Manage scheduled backups"),
    GROUP(stack, "Manage Swarm stacks"),
    GROUP(swarm, "Manage Swarm"),
    GROUP(system, "Manage the daemon"),
    GROUP(volume, "Manage volumes"),
    { .name = NULL },
};

/* The top-level commands that no group has. */
static const struct command own[] = {
    { .name = "adopt",
      .usage = "[OPTIONS] [NAME...]",
      .summary = "Migrate images, containers, volumes and services from a local Docker daemon",
      .options = adopt_flags,
      .run = adopt_run,
      .more = adopt_more },
    { .name = "completion",
      .usage = "(bash|fish|zsh)",
      .summary = "Generate the autocompletion script for the specified shell",
      .run = complete_run_script,
      .more = "To use it, add the line for your shell to its start-up file:\n"
              "  bash:  eval \"$(swarm completion bash)\"\n"
              "  zsh:   eval \"$(swarm completion zsh)\"    (after compinit)\n"
              "  fish:  swarm completion fish | source" },
    { .name = "deploy",
      .usage = "[OPTIONS] [NAME]",
      .summary = "Build a Compose project, deploy it as a stack, and wait until it works",
      .options = deploy_project_options,
      .run = deploy_project },
    { .name = "doctor",
      .usage = "[OPTIONS] [NODE...]",
      .summary = "Check this node or the whole swarm, and show how to fix what is wrong",
      .options = doctor_options,
      .run = doctor_run,
      .more = doctor_more },
    { .name = "inspect",
      .usage = "[OPTIONS] NAME|ID [NAME|ID...]",
      .summary = "Return low-level information on Docker objects",
      .options = system_inspect_options,
      .run = system_run_inspect },
    { .name = "login",
      .usage = "[OPTIONS] [SERVER]",
      .summary = "Authenticate to a registry",
      .options = login_options,
      .run = login_run },
    { .name = "logout",
      .usage = "[SERVER]",
      .summary = "Log out from a registry",
      .run = logout_run },
    { .name = "rollback",
      .usage = "[OPTIONS] [STACK]",
      .summary = "Return a stack to the previous revision that worked",
      .options = stack_rollback_options,
      .run = stack_run_rollback,
      .more = "STACK may be left out if exactly one stack was deployed from this directory." },
    { .name = "search",
      .usage = "[OPTIONS] TERM",
      .summary = "Search a registry for images",
      .options = image_search_options,
      .run = image_run_search },
    { .name = "status",
      .usage = "[OPTIONS]",
      .summary = "Show the state of the cluster, the protection of its data, and its problems",
      .options = status_options,
      .run = status_run,
      .more = status_more },
    { .name = "version",
      .usage = "[OPTIONS]",
      .summary = "Show the version information",
      .options = cmd_inspect_options,
      .run = system_run_version },
    { .name = "visualizer",
      .usage = "[OPTIONS]",
      .summary = "Open the web view of the cluster, over the connection of the context",
      .options = visualizer_options,
      .run = visualizer_run },
    COMMAND_REFUSED("bake", BUILD_NO_BAKE),
    COMMAND_REFUSED("checkpoint", "running containers cannot be checkpointed"),
    COMMAND_REFUSED("manifest", "manifest lists can be pulled, but not created or inspected"),
    COMMAND_REFUSED("trust", "image signing is not available; pin images by digest instead"),
    { .name = NULL },
};

/* Commands of a group that Docker also has at the top level. Unlike with command.top, the help does not
 * mention the other name. */
static const struct {
    const char *name;
    const struct command *group;
    const char *in_group;
} repeated[] = {
    { "build", cmd_image, "build" },     { "events", cmd_system, "events" },
    { "history", cmd_image, "history" }, { "images", cmd_image, "ls" },
    { "import", cmd_image, "import" },   { "info", cmd_system, "info" },
    { "load", cmd_image, "load" },       { "pull", cmd_image, "pull" },
    { "push", cmd_image, "push" },       { "rmi", cmd_image, "rm" },
    { "save", cmd_image, "save" },       { "tag", cmd_image, "tag" },
};

static int by_name(const void *a, const void *b)
{
    const struct command *x = a, *y = b;

    return strcmp(x->name, y->name);
}

const struct command *root_commands(const char *program)
{
    static struct command all[80];
    bool swarm = strcmp(program, "swarm") == 0;
    size_t n = 0;

    if (all[0].name != NULL)
        return all;
    for (; own[n].name != NULL; n++) {
        all[n] = own[n];
        all[n].hidden |=
            !swarm && (own[n].run == complete_run_script || own[n].run == visualizer_run);
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(repeated); i++) {
        all[n] = *root_find_in(repeated[i].group, repeated[i].in_group);
        all[n].name = repeated[i].name;
        all[n++].aliases = NULL;
    }
    for (const struct command *c = cmd_container; c->name != NULL; c++) {
        if (c->top == NULL || (swarm && root_find_in(cmd_swarm, c->top) != NULL))
            continue;
        assert(n + 1 < SW_ARRAY_LEN(all));
        all[n] = *c;
        all[n].name = c->top;
        all[n++].aliases = NULL;
    }
    qsort(all, n, sizeof(*all), by_name);
    return all;
}
