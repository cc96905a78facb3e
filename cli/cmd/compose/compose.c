/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/compose/compose.h"

#include <stdio.h>
#include <string.h>

#include "cli/cmd/container/container.h"
#include "cli/cmd/container/container_options.h"
#include "common/base/macro.h"
#include "common/base/version.h"

#define SWITCH(name, letter, help)                                                                 \
    {                                                                                              \
        name, letter, OPT_BOOL, NULL, help, NULL, NULL, false                                      \
    }
#define VALUE(name, letter, help)                                                                  \
    {                                                                                              \
        name, letter, OPT_STRING, NULL, help, NULL, NULL, false                                    \
    }
#define VALUES(name, letter, help)                                                                 \
    {                                                                                              \
        name, letter, OPT_LIST, NULL, help, NULL, NULL, false                                      \
    }
#define NUMBER(name, letter, help)                                                                 \
    {                                                                                              \
        name, letter, OPT_INT, NULL, help, NULL, NULL, false                                       \
    }
#define POLICY(name)                                                                               \
    {                                                                                              \
        name, 0, OPT_STRING, NULL, "When to pull images (\"always\", \"missing\", \"never\")",     \
            NULL, check_policy, false                                                              \
    }
#define REFUSED(name)                                                                              \
    {                                                                                              \
        name, 0, OPT_BOOL, NULL, "", NULL, check_refused, true                                     \
    }

#define INDEX   NUMBER("index", 0, "Index of the container if service has multiple replicas")
#define NO_DEPS SWITCH("no-deps", 0, "Leave linked services alone")
#define ORPHANS                                                                                    \
    SWITCH("remove-orphans", 0, "Remove containers of services that the files do not have")
#define QUIET SWITCH("quiet", 'q', "Don't print progress")
#define TIMEOUT                                                                                    \
    NUMBER("timeout", 't', "Seconds to wait for a container to stop before it is killed")
#define IMAGES                                                                                     \
    SWITCH("build", 0, "Build images before starting containers"), POLICY("pull"),                 \
        SWITCH("quiet-build", 0, "Suppress the build output"),                                     \
        SWITCH("quiet-pull", 0, "Pull without printing progress")
#define CREATING                                                                                   \
    IMAGES, ORPHANS,                                                                               \
        SWITCH("force-recreate", 0, "Recreate containers even if nothing has changed"),            \
        SWITCH("no-build", 0, "Don't build an image, even if it's missing"),                       \
        SWITCH("no-recreate", 0, "If containers already exist, don't recreate them"),              \
        VALUES("scale", 0, "Scale SERVICE to NUM instances (\"SERVICE=NUM\")"),                    \
        SWITCH("yes", 'y', "Accepted for compatibility: nothing is asked")
#define WAITING                                                                                    \
    SWITCH("wait", 0, "Wait for services to be running or healthy, detached"),                     \
        NUMBER("wait-timeout", 0, "Maximum duration in seconds to wait")
#define PREFIXES                                                                                   \
    SWITCH("no-color", 0, "Produce monochrome output"),                                            \
        SWITCH("no-log-prefix", 0, "Don't print prefix in logs")
#define PROCESS                                                                                    \
    SWITCH("detach", 'd', "Run in the background"),                                                \
        VALUES("env", 'e', "Set environment variables"),                                           \
        SWITCH("interactive", 'i', "Keep STDIN open (default true)"),                              \
        SWITCH("no-tty", 'T', "Allocate no pseudo-TTY, even at a terminal"),                       \
        OPTION_ALIAS("no-TTY", "no-tty"), SWITCH("tty", 't', "Allocate a pseudo-TTY"),             \
        VALUE("user", 'u', "Run as this user"),                                                    \
        VALUE("workdir", 'w', "Working directory inside the container")

static int check_policy(const char *value, struct sw_err *err)
{
    static const char *const known[] = { "always", "missing", "never", "build", "policy" };

    for (size_t i = 0; i < SW_ARRAY_LEN(known); i++) {
        if (strcmp(value, known[i]) == 0)
            return 0;
    }
    return sw_err_set(err, SW_E_INVALID, "must be one of always, missing, never");
}

static int check_refused(const char *value, struct sw_err *err)
{
    return strcmp(value, "false") == 0 ? 0 : sw_err_set(err, SW_E_INVALID, "it is not supported");
}

const struct option compose_options[] = {
    VALUE("ansi", 0, "When to print colours (\"never\", \"always\", \"auto\")"),
    VALUES("env-file", 0, "Specify an alternate environment file"),
    VALUES("file", 'f', "Compose configuration files"),
    VALUES("profile", 0, "Specify a profile to enable"),
    VALUE("progress", 0, "Set type of progress output (\"auto\", \"tty\", \"plain\", \"quiet\")"),
    VALUE("project-directory", 0,
          "Specify an alternate working directory (default: that of the first file)"),
    VALUE("project-name", 'p', "Project name"),
    REFUSED("all-resources"),
    REFUSED("compatibility"),
    REFUSED("dry-run"),
    OPTION_END,
};

static const struct option of_attach[] = {
    VALUE("detach-keys", 0, DETACH_KEYS_HELP),
    INDEX,
    SWITCH("no-stdin", 0, "Do not attach STDIN"),
    SWITCH("sig-proxy", 0, "Proxy all received signals to the process (default true)"),
    OPTION_END,
};
static const struct option of_build[] = {
    VALUES("build-arg", 0, "Set build-time variables for services"),
    VALUE("memory", 'm', "Memory limit"),
    SWITCH("no-cache", 0, "Do not use cache when building the image"),
    VALUE("progress", 0, "Set type of progress output"),
    SWITCH("pull", 0, "Always attempt to pull a newer version of the image"),
    SWITCH("push", 0, "Push service images"),
    QUIET,
    VALUES("ssh", 0, "SSH agent socket or keys to expose to the builds"),
    SWITCH("with-dependencies", 0, "Also build dependencies"),
    OPTION_END,
};
static const struct option of_config[] = {
    VALUE("format", 0, "Format the output (\"yaml\", \"json\")"),
    VALUE("hash", 0, "Print the hash of these services, or of all (\"*\")"),
    SWITCH("images", 0, "Print the image names"),
    SWITCH("networks", 0, "Print the network names"),
    VALUE("output", 'o', "Save to file"),
    SWITCH("profiles", 0, "Print the profile names"),
    SWITCH("quiet", 'q', "Only validate the configuration"),
    SWITCH("services", 0, "Print the service names"),
    SWITCH("volumes", 0, "Print the volume names"),
    REFUSED("no-interpolate"),
    REFUSED("resolve-image-digests"),
    OPTION_END,
};
static const struct option of_cp[] = {
    SWITCH("archive", 'a', "Archive mode (copy all uid/gid information)"),
    SWITCH("follow-link", 'L', "Always follow symbol link in SRC_PATH"),
    INDEX,
    OPTION_END,
};
static const struct option of_create[] = { CREATING, OPTION_END };
static const struct option of_down[] = {
    ORPHANS,
    VALUE("rmi", 0,
          "Remove images of services (\"all\", or \"local\": those without a name in the file)"),
    TIMEOUT,
    SWITCH("volumes", 'v', "Remove the project's volumes, and anonymous ones"),
    OPTION_END,
};
static const struct option of_events[] = {
    VALUE("format", 0, "\"json\", or a Go template"),
    VALUE("since", 0, "Show all events created since timestamp"),
    VALUE("until", 0, "Stream events until this timestamp"),
    OPTION_END,
};
static const struct option of_exec[] = {
    PROCESS,
    INDEX,
    SWITCH("privileged", 0, "Give extended privileges to the process"),
    OPTION_END,
};
static const struct option of_kill[] = { VALUE("signal", 's', "Signal to send (default SIGKILL)"),
                                         OPTION_END };
static const struct option of_lists[] = { OPTION_FORMAT, OPTION_QUIET_IDS, OPTION_END };
static const struct option of_logs[] = {
    SWITCH("follow", 'f', "Follow log output"),
    INDEX,
    PREFIXES,
    VALUE("since", 0, "Show logs since a timestamp, or relative (\"42m\")"),
    VALUE("tail", 'n', "Number of lines to show from the end of each log"),
    SWITCH("timestamps", 't', "Show timestamps"),
    VALUE("until", 0, "Show logs before a timestamp, or relative (\"42m\")"),
    OPTION_END,
};
static const struct option of_ls[] = {
    SWITCH("all", 'a', "Show stopped projects, too"),
    OPTION_FORMAT,
    SWITCH("quiet", 'q', "Only display names"),
    OPTION_END,
};
static const struct option of_port[] = { INDEX, VALUE("protocol", 0, "tcp or udp (default tcp)"),
                                         OPTION_END };
static const struct option of_ps[] = {
    SWITCH("all", 'a', "Show stopped containers, too, and those of \"run\""),
    OPTION_FILTER,
    OPTION_FORMAT,
    OPTION_NO_TRUNC,
    OPTION_QUIET_IDS,
    SWITCH("services", 0, "Display services"),
    VALUES("status", 0, "Only containers in this state"),
    OPTION_END,
};
static const struct option of_pull[] = {
    SWITCH("ignore-buildable", 0, "Ignore images that can be built"),
    SWITCH("ignore-pull-failures", 0, "Pull what it can and ignore failures"),
    SWITCH("include-deps", 0, "Also pull dependencies"),
    POLICY("policy"),
    QUIET,
    OPTION_END,
};
static const struct option of_push[] = {
    SWITCH("ignore-push-failures", 0, "Push what it can and ignore failures"),
    SWITCH("include-deps", 0, "Also push dependencies"),
    QUIET,
    OPTION_END,
};
static const struct option of_restart[] = { NO_DEPS, TIMEOUT, OPTION_END };
static const struct option of_rm[] = {
    SWITCH("force", 'f', "Don't ask to confirm removal"),
    SWITCH("stop", 's', "Stop the containers before removing"),
    SWITCH("volumes", 'v', "Remove their anonymous volumes"),
    OPTION_END,
};
static const struct option of_run[] = {
    PROCESS,
    IMAGES,
    NO_DEPS,
    ORPHANS,
    QUIET,
    VALUES("cap-add", 0, "Add Linux capabilities"),
    VALUES("cap-drop", 0, "Drop Linux capabilities"),
    VALUE("entrypoint", 0, "Override the entrypoint of the image"),
    VALUES("label", 'l', "Add or override a label"),
    VALUE("name", 0, "Assign a name to the container"),
    VALUES("publish", 'p', "Publish a container's port(s) to the host"),
    SWITCH("rm", 0, "Remove the container when it exits"),
    SWITCH("service-ports", 'P', "Publish the service's ports"),
    SWITCH("use-aliases", 0, "Answer to the service's names in its networks"),
    VALUES("volume", 'v', "Bind mount a volume"),
    OPTION_END,
};
static const struct option of_scale[] = { NO_DEPS, OPTION_END };
static const struct option of_start[] = { WAITING, OPTION_END };
static const struct option of_stop[] = { TIMEOUT, OPTION_END };
static const struct option of_up[] = {
    CREATING,
    NO_DEPS,
    PREFIXES,
    TIMEOUT,
    WAITING,
    SWITCH("abort-on-container-exit", 0, "Stop all containers when one has exited"),
    SWITCH("abort-on-container-failure", 0, "Stop all containers when one has failed"),
    SWITCH("always-recreate-deps", 0, "Recreate the containers of dependencies"),
    VALUES("attach", 0, "Show the logs of these services only"),
    SWITCH("attach-dependencies", 0, "Show the logs of dependencies, too"),
    SWITCH("detach", 'd', "Run containers in the background"),
    VALUE("exit-code-from", 0, "Exit as this service has; implies --abort-on-container-exit"),
    VALUES("no-attach", 0, "Do not show the logs of these services"),
    SWITCH("no-start", 0, "Don't start the services after creating them"),
    SWITCH("renew-anon-volumes", 'V', "Recreate containers, with new anonymous volumes"),
    SWITCH("timestamps", 0, "Show timestamps"),
    REFUSED("menu"),
    REFUSED("watch"),
    OPTION_END,
};
static const struct option of_version[] = { SWITCH("short", 0, "Show only the number"),
                                            OPTION_END };

static int run_version(struct cli *cli, const struct args *args, struct sw_err *err)
{
    (void)cli;
    (void)err;
    printf("%s%s\n", args_bool(args, "short") ? "" : "swarm compose version ", sw_version);
    return 0;
}

/* run_WORD() opens the project, as @how says, for compose_WORD(). */
#define OPENS(word, how)                                                                           \
    static int run_##word(struct cli *cli, const struct args *args, struct sw_err *err)            \
    {                                                                                              \
        return compose_with(cli, args, how, compose_##word, err);                                  \
    }

OPENS(attach, 0)
OPENS(build, COMPOSE_FILES)
OPENS(config, COMPOSE_FILES | COMPOSE_NEEDS | COMPOSE_OFFLINE)
OPENS(cp, COMPOSE_PATHS)
OPENS(create, COMPOSE_FILES | COMPOSE_NEEDS)
OPENS(down, 0)
OPENS(events, 0)
OPENS(exec, COMPOSE_FIRST)
OPENS(images, 0)
OPENS(kill, 0)
OPENS(logs, 0)
OPENS(pause, 0)
OPENS(port, COMPOSE_FIRST)
OPENS(ps, 0)
OPENS(pull, COMPOSE_FILES)
OPENS(push, COMPOSE_FILES)
OPENS(restart, 0)
OPENS(rm, 0)
OPENS(run, COMPOSE_FILES | COMPOSE_NEEDS | COMPOSE_FIRST)
OPENS(scale, COMPOSE_FILES | COMPOSE_NEEDS | COMPOSE_NUMBERS)
OPENS(start, COMPOSE_NEEDS)
OPENS(stats, 0)
OPENS(stop, 0)
OPENS(top, 0)
OPENS(unpause, 0)
OPENS(up, COMPOSE_FILES | COMPOSE_NEEDS)
OPENS(volumes, 0)
OPENS(wait, 0)

#define WORD(word, table, text, ...)                                                               \
    {                                                                                              \
        .name = (#word), .options = (table), .summary = (text), .run = run_##word, __VA_ARGS__     \
    }
#define SERVICES .usage = "[OPTIONS] [SERVICE...]", .max = CMD_ANY

const struct command cmd_compose[] = {
    WORD(attach, of_attach, "Attach to a service's running container", .usage = "[OPTIONS] SERVICE",
         .min = 1, .max = 1),
    WORD(build, of_build, "Build or rebuild services", SERVICES),
    WORD(config, of_config, "Print the merged files, in a form that \"stack deploy\" takes, too",
         SERVICES),
    WORD(cp, of_cp, "Copy files between a service's containers and this machine",
         .usage = "[OPTIONS] SERVICE:SRC_PATH|SRC_PATH|- SERVICE:DEST_PATH|DEST_PATH|-", .min = 2,
         .max = 2),
    WORD(create, of_create, "Create containers for services", SERVICES),
    WORD(down, of_down, "Stop and remove containers and networks", SERVICES),
    WORD(events, of_events, "Receive real time events from containers",
         .usage = "[OPTIONS] [SERVICE]", .max = 1),
    WORD(exec, of_exec, "Execute a command in a running container",
         .usage = "[OPTIONS] SERVICE COMMAND [ARG...]", .min = 2, .max = CMD_ANY,
         .options_first = true),
    WORD(images, of_lists, "List images used by the containers", SERVICES),
    WORD(kill, of_kill, "Force stop containers", SERVICES),
    WORD(logs, of_logs, "View output from containers", SERVICES),
    { .name = "ls",
      .usage = "[OPTIONS]",
      .summary = "List running projects",
      .options = of_ls,
      .run = compose_ls },
    WORD(pause, NULL, "Pause services", SERVICES),
    WORD(port, of_port, "Print the public port for a port binding",
         .usage = "[OPTIONS] SERVICE PRIVATE_PORT", .min = 2, .max = 2),
    WORD(ps, of_ps, "List containers", SERVICES),
    WORD(pull, of_pull, "Pull service images", SERVICES),
    WORD(push, of_push, "Push the images that services build", SERVICES),
    WORD(restart, of_restart, "Restart containers", SERVICES),
    WORD(rm, of_rm, "Remove stopped containers", SERVICES),
    WORD(run, of_run, "Run a one-off command on a service",
         .usage = "[OPTIONS] SERVICE [COMMAND] [ARG...]", .min = 1, .max = CMD_ANY,
         .options_first = true),
    WORD(scale, of_scale, "Scale services", .usage = "[OPTIONS] SERVICE=REPLICAS...", .min = 1,
         .max = CMD_ANY),
    WORD(start, of_start, "Start services", SERVICES),
    WORD(stats, container_stats_options, "Display a live stream of resource usage", SERVICES),
    WORD(stop, of_stop, "Stop services", SERVICES),
    WORD(top, NULL, "Display the running processes", SERVICES),
    WORD(unpause, NULL, "Unpause services", SERVICES),
    WORD(up, of_up, "Create and start containers", SERVICES),
    WORD(version, of_version, "Show the version", .usage = "[OPTIONS]"),
    WORD(volumes, of_lists, "List volumes", .usage = "[OPTIONS]"),
    WORD(wait, NULL, "Block until the containers of services stop", SERVICES),
    COMMAND_REFUSED("bridge", "\"stack deploy\" runs a project on many machines"),
    COMMAND_REFUSED("commit", "use \"container commit\""),
    COMMAND_REFUSED("export", "use \"container export\""),
    COMMAND_REFUSED("publish", "compose files are not kept in registries"),
    COMMAND_REFUSED(
        "watch", "\"develop\" is read but not acted on; mount the folder, or use \"up --build\""),
    { .name = NULL },
};
