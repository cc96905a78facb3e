/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/root.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "cli/cmd/builder/build.h"
#include "cli/cmd/cert/cert.h"
#include "cli/cmd/complete.h"
#include "cli/cmd/https/https.h"
#include "cli/cmd/https/route.h"
#include "cli/cmd/image/image.h"
#include "cli/cmd/image/login.h"
#include "cli/cmd/service/service_forward.h"
#include "cli/cmd/snapshot/snapshot.h"
#include "cli/cmd/stack/stack.h"
#include "cli/cmd/swarm/address.h"
#include "cli/cmd/swarm/alert.h"
#include "cli/cmd/system/adopt.h"
#include "cli/cmd/system/doctor.h"
#include "cli/cmd/system/status.h"
#include "cli/cmd/system/system.h"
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

/* The top-level commands other than the shortcuts in cmd_container. */
static const struct command own[] = {
    { .name = "adopt",
      .usage = "[OPTIONS] [NAME...]",
      .summary = "Migrate images, containers, volumes and services from a local Docker daemon",
      .options = adopt_flags,
      .max = CMD_ANY,
      .run = adopt_run,
      .more = adopt_more },
    { .name = "build",
      .usage = "[OPTIONS] PATH | URL | -",
      .summary = "Build an image from a Dockerfile",
      .more = BUILD_MORE,
      .options = build_options,
      .min = 1,
      .max = 1,
      .run = build_run },
    { .name = "completion",
      .usage = "(bash|fish|zsh)",
      .summary = "Generate the autocompletion script for the specified shell",
      .min = 1,
      .max = 1,
      .run = complete_run_script,
      .more = "To use it, add the line for your shell to its start-up file:\n"
              "  bash:  eval \"$(swarm completion bash)\"\n"
              "  zsh:   eval \"$(swarm completion zsh)\"    (after compinit)\n"
              "  fish:  swarm completion fish | source" },
    { .name = "deploy",
      .usage = "[OPTIONS] [NAME]",
      .summary = "Build a Compose project, deploy it as a stack, and wait until it works",
      .options = deploy_project_options,
      .max = 1,
      .run = deploy_run },
    { .name = "doctor",
      .usage = "[OPTIONS] [NODE...]",
      .summary = "Check this node or the whole swarm, and show how to fix what is wrong",
      .options = doctor_options,
      .max = CMD_ANY,
      .run = doctor_run,
      .more = doctor_more },
    { .name = "events",
      .usage = "[OPTIONS]",
      .summary = "Get real time events from the server",
      .options = system_events_options,
      .run = system_run_events },
    { .name = "history",
      .usage = "[OPTIONS] IMAGE",
      .summary = "Show the history of an image",
      .options = image_history_options,
      .min = 1,
      .max = 1,
      .run = image_run_history },
    { .name = "images",
      .usage = "[OPTIONS] [REPOSITORY[:TAG]]",
      .summary = "List images",
      .options = image_ls_options,
      .max = 1,
      .run = image_run_ls },
    { .name = "import",
      .usage = "[OPTIONS] file|URL|- [REPOSITORY[:TAG]]",
      .summary = "Import the contents from a tarball to create a filesystem image",
      .options = image_import_options,
      .min = 1,
      .max = 2,
      .run = image_run_import },
    { .name = "info",
      .usage = "[OPTIONS]",
      .summary = "Display system-wide information",
      .options = system_info_options,
      .run = system_run_info },
    { .name = "inspect",
      .usage = "[OPTIONS] NAME|ID [NAME|ID...]",
      .summary = "Return low-level information on Docker objects",
      .options = system_inspect_options,
      .min = 1,
      .max = CMD_ANY,
      .run = system_run_inspect },
    { .name = "load",
      .usage = "[OPTIONS]",
      .summary = "Load an image from a tar archive or STDIN",
      .options = image_load_options,
      .run = image_run_load },
    { .name = "login",
      .usage = "[OPTIONS] [SERVER]",
      .summary = "Authenticate to a registry",
      .options = login_options,
      .max = 1,
      .run = login_run },
    { .name = "logout",
      .usage = "[SERVER]",
      .summary = "Log out from a registry",
      .max = 1,
      .run = logout_run },
    { .name = "pull",
      .usage = "[OPTIONS] NAME[:TAG|@DIGEST]",
      .summary = "Download an image from a registry",
      .options = image_pull_options,
      .min = 1,
      .max = 1,
      .run = image_run_pull },
    { .name = "push",
      .usage = "[OPTIONS] NAME[:TAG]",
      .summary = "Upload an image to a registry",
      .options = image_push_options,
      .min = 1,
      .max = 1,
      .run = image_run_push },
    { .name = "rmi",
      .usage = "[OPTIONS] IMAGE [IMAGE...]",
      .summary = "Remove one or more images",
      .options = image_rm_options,
      .min = 1,
      .max = CMD_ANY,
      .run = image_run_rm },
    { .name = "rollback",
      .usage = "[OPTIONS] [STACK]",
      .summary = "Return a stack to the previous revision that worked",
      .options = stack_rollback_options,
      .max = 1,
      .run = stack_run_rollback,
      .more = "STACK may be left out if exactly one stack was deployed from this directory." },
    { .name = "save",
      .usage = "[OPTIONS] IMAGE [IMAGE...]",
      .summary = "Save one or more images to a tar archive (streamed to STDOUT by default)",
      .options = image_save_options,
      .min = 1,
      .max = CMD_ANY,
      .run = image_run_save },
    { .name = "search",
      .usage = "[OPTIONS] TERM",
      .summary = "Search a registry for images",
      .options = image_search_options,
      .min = 1,
      .max = 1,
      .run = image_run_search },
    { .name = "status",
      .usage = "[OPTIONS]",
      .summary = "Show the state of the cluster, the protection of its data, and its problems",
      .options = status_options,
      .run = status_run,
      .more = status_more },
    { .name = "tag",
      .usage = "SOURCE_IMAGE[:TAG] TARGET_IMAGE[:TAG]",
      .summary = "Create a tag TARGET_IMAGE that refers to SOURCE_IMAGE",
      .min = 2,
      .max = 2,
      .run = image_run_tag },
    { .name = "version",
      .usage = "[OPTIONS]",
      .summary = "Show the version information",
      .options = system_info_options,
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
