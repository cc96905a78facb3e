/* SPDX-License-Identifier: Apache-2.0
 * compose.c - the command and option tables of "compose". */
#include "cli/cmd/compose/compose.h"

#include <stdio.h>
#include <string.h>

#include "cli/cmd/container/container.h"
#include "cli/cmd/system/client_info.h"
#include "common/base/macro.h"
#include "common/base/version.h"

#define POLICY(name)                                                                               \
    {                                                                                              \
        name, 0, OPT_STRING, NULL, "When to pull images (\"always\", \"missing\", \"never\")",     \
            NULL, check_policy, false                                                              \
    }
#define REFUSED(name)                                                                              \
    {                                                                                              \
        name, 0, OPT_BOOL, NULL, "", NULL, check_refused, true                                     \
    }

#define INDEX   OPTION_INT("index", 0, "Index of the container if service has multiple replicas")
#define NO_DEPS OPTION_BOOL("no-deps", 0, "Don't start or restart linked services")
#define ORPHANS                                                                                    \
    OPTION_BOOL("remove-orphans", 0,                                                               \
                "Remove containers for services not defined in the Compose file")
#define QUIET OPTION_BOOL("quiet", 'q', "Don't print progress")
#define TIMEOUT                                                                                    \
    OPTION_INT("timeout", 't', "Seconds to wait for a container to stop before it is killed")
#define IMAGES                                                                                     \
    OPTION_BOOL("build", 0, "Build images before starting containers"), POLICY("pull"),            \
        OPTION_BOOL("quiet-build", 0, "Suppress the build output"),                                \
        OPTION_BOOL("quiet-pull", 0, "Pull without printing progress")
#define CREATING                                                                                   \
    IMAGES, ORPHANS,                                                                               \
        OPTION_BOOL("force-recreate", 0, "Recreate containers even if nothing has changed"),       \
        OPTION_BOOL("no-build", 0, "Don't build an image, even if it's missing"),                  \
        OPTION_BOOL("no-recreate", 0, "If containers already exist, don't recreate them"),         \
        OPTION_LIST("scale", 0, "Scale SERVICE to NUM instances (\"SERVICE=NUM\")"),               \
        OPTION_BOOL("yes", 'y', "Accepted for compatibility (there are no prompts)")
#define WAITING                                                                                    \
    OPTION_BOOL("wait", 0, "Wait for services to be running or healthy. Implies detached mode"),   \
        OPTION_INT("wait-timeout", 0, "Maximum duration in seconds to wait")
#define PREFIXES                                                                                   \
    OPTION_BOOL("no-color", 0, "Produce monochrome output"),                                       \
        OPTION_BOOL("no-log-prefix", 0, "Don't print prefix in logs")
#define PROCESS                                                                                    \
    OPTION_BOOL("detach", 'd', "Run in the background"),                                           \
        OPTION_LIST("env", 'e', "Set environment variables"),                                      \
        OPTION_BOOL("interactive", 'i', "Keep STDIN open (default true)"),                         \
        OPTION_BOOL("no-tty", 'T', "Disable pseudo-TTY allocation"),                               \
        OPTION_ALIAS("no-TTY", "no-tty"), OPTION_BOOL("tty", 't', "Allocate a pseudo-TTY"),        \
        OPTION_STRING("user", 'u', "Run as this user"),                                            \
        OPTION_STRING("workdir", 'w', "Working directory inside the container")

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
    OPTION_STRING("ansi", 0, "Control when to print ANSI colors (\"never\", \"always\", \"auto\")"),
    OPTION_LIST("env-file", 0, "Specify an alternate environment file"),
    OPTION_LIST("file", 'f', "Compose configuration files"),
    OPTION_LIST("profile", 0, "Specify a profile to enable"),
    OPTION_STRING("progress", 0,
                  "Set type of progress output (\"auto\", \"tty\", \"plain\", \"quiet\")"),
    OPTION_STRING(
        "project-directory", 0,
        "Specify an alternate working directory (default: the directory of the first Compose "
        "file)"),
    OPTION_STRING("project-name", 'p', "Project name"),
    REFUSED("all-resources"),
    REFUSED("compatibility"),
    REFUSED("dry-run"),
    OPTION_END,
};

static const struct option of_attach[] = {
    OPTION_STRING("detach-keys", 0, DETACH_KEYS_HELP),
    INDEX,
    OPTION_BOOL("no-stdin", 0, "Do not attach STDIN"),
    OPTION_BOOL("sig-proxy", 0, "Proxy all received signals to the process (default true)"),
    OPTION_END,
};
static const struct option of_build[] = {
    OPTION_LIST("build-arg", 0, "Set build-time variables for services"),
    OPTION_STRING("memory", 'm', "Memory limit"),
    OPTION_BOOL("no-cache", 0, "Do not use cache when building the image"),
    OPTION_STRING("progress", 0, "Set type of progress output"),
    OPTION_BOOL("pull", 0, "Always attempt to pull a newer version of the image"),
    OPTION_BOOL("push", 0, "Push service images"),
    QUIET,
    OPTION_LIST("ssh", 0, "SSH agent socket or keys to expose to the builds"),
    OPTION_BOOL("with-dependencies", 0, "Also build dependencies"),
    OPTION_END,
};
static const struct option of_config[] = {
    OPTION_STRING("format", 0, "Format the output (\"yaml\", \"json\")"),
    OPTION_STRING("hash", 0, "Print the config hash of the given services (\"*\" for all)"),
    OPTION_BOOL("images", 0, "Print the image names"),
    OPTION_BOOL("networks", 0, "Print the network names"),
    OPTION_STRING("output", 'o', "Save to file"),
    OPTION_BOOL("profiles", 0, "Print the profile names"),
    OPTION_BOOL("quiet", 'q', "Only validate the configuration"),
    OPTION_BOOL("services", 0, "Print the service names"),
    OPTION_BOOL("volumes", 0, "Print the volume names"),
    REFUSED("no-interpolate"),
    REFUSED("resolve-image-digests"),
    OPTION_END,
};
static const struct option of_cp[] = {
    OPTION_BOOL("archive", 'a', "Archive mode (copy all uid/gid information)"),
    OPTION_BOOL("follow-link", 'L', "Always follow symbol link in SRC_PATH"),
    INDEX,
    OPTION_END,
};
static const struct option of_create[] = { CREATING, OPTION_END };
static const struct option of_down[] = {
    ORPHANS,
    OPTION_STRING(
        "rmi", 0,
        "Remove images used by services (\"all\", or \"local\" for those without a custom tag)"),
    TIMEOUT,
    OPTION_BOOL("volumes", 'v', "Remove the project's named volumes and anonymous volumes"),
    OPTION_END,
};
static const struct option of_events[] = {
    OPTION_STRING("format", 0, "Format the output using \"json\" or a Go template"),
    OPTION_STRING("since", 0, "Show all events created since timestamp"),
    OPTION_STRING("until", 0, "Stream events until this timestamp"),
    OPTION_END,
};
static const struct option of_exec[] = {
    PROCESS,
    INDEX,
    OPTION_BOOL("privileged", 0, "Give extended privileges to the process"),
    OPTION_END,
};
static const struct option of_kill[] = {
    OPTION_STRING("signal", 's', "Signal to send (default SIGKILL)"), OPTION_END
};
static const struct option of_logs[] = {
    OPTION_BOOL("follow", 'f', "Follow log output"),
    INDEX,
    PREFIXES,
    OPTION_STRING("since", 0, "Show logs since a timestamp or a relative time (e.g. \"42m\")"),
    OPTION_STRING("tail", 'n', "Number of lines to show from the end of each log"),
    OPTION_BOOL("timestamps", 't', "Show timestamps"),
    OPTION_STRING("until", 0, "Show logs before a timestamp or a relative time (e.g. \"42m\")"),
    OPTION_END,
};
static const struct option of_ls[] = {
    OPTION_BOOL("all", 'a', "Show all projects, including stopped ones"),
    OPTION_FORMAT,
    OPTION_BOOL("quiet", 'q', "Only display names"),
    OPTION_END,
};
static const struct option of_port[] = { INDEX,
                                         OPTION_STRING("protocol", 0, "tcp or udp (default tcp)"),
                                         OPTION_END };
static const struct option of_ps[] = {
    OPTION_BOOL("all", 'a',
                "Show all containers, including stopped ones and those created by \"run\""),
    OPTION_FILTER,
    OPTION_FORMAT,
    OPTION_NO_TRUNC,
    OPTION_QUIET_IDS,
    OPTION_BOOL("services", 0, "Display services"),
    OPTION_LIST("status", 0, "Filter containers by status"),
    OPTION_END,
};
static const struct option of_pull[] = {
    OPTION_BOOL("ignore-buildable", 0, "Ignore images that can be built"),
    OPTION_BOOL("ignore-pull-failures", 0, "Pull what it can and ignore failures"),
    OPTION_BOOL("include-deps", 0, "Also pull dependencies"),
    POLICY("policy"),
    QUIET,
    OPTION_END,
};
static const struct option of_push[] = {
    OPTION_BOOL("ignore-push-failures", 0, "Push what it can and ignore failures"),
    OPTION_BOOL("include-deps", 0, "Also push dependencies"),
    QUIET,
    OPTION_END,
};
static const struct option of_restart[] = { NO_DEPS, TIMEOUT, OPTION_END };
static const struct option of_rm[] = {
    OPTION_BOOL("force", 'f', "Don't ask to confirm removal"),
    OPTION_BOOL("stop", 's', "Stop the containers before removing"),
    OPTION_BOOL("volumes", 'v', "Remove any anonymous volumes attached to the containers"),
    OPTION_END,
};
static const struct option of_run[] = {
    PROCESS,
    IMAGES,
    NO_DEPS,
    ORPHANS,
    QUIET,
    OPTION_LIST("cap-add", 0, "Add Linux capabilities"),
    OPTION_LIST("cap-drop", 0, "Drop Linux capabilities"),
    OPTION_STRING("entrypoint", 0, "Override the entrypoint of the image"),
    OPTION_LIST("label", 'l', "Add or override a label"),
    OPTION_STRING("name", 0, "Assign a name to the container"),
    OPTION_LIST("publish", 'p', "Publish a container's port(s) to the host"),
    OPTION_BOOL("rm", 0, "Remove the container when it exits"),
    OPTION_BOOL("service-ports", 'P', "Publish the service's ports"),
    OPTION_BOOL("use-aliases", 0, "Use the service's network aliases"),
    OPTION_LIST("volume", 'v', "Bind mount a volume"),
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
    OPTION_BOOL("abort-on-container-exit", 0, "Stop all containers if any container exits"),
    OPTION_BOOL("abort-on-container-failure", 0,
                "Stop all containers if any container exits with an error"),
    OPTION_BOOL("always-recreate-deps", 0, "Recreate the containers of dependencies"),
    OPTION_LIST("attach", 0, "Attach only to the specified services"),
    OPTION_BOOL("attach-dependencies", 0, "Also attach to the log output of dependencies"),
    OPTION_BOOL("detach", 'd', "Run containers in the background"),
    OPTION_STRING(
        "exit-code-from", 0,
        "Return the exit code of the selected service. Implies --abort-on-container-exit"),
    OPTION_LIST("no-attach", 0, "Do not attach to the specified services"),
    OPTION_BOOL("no-start", 0, "Don't start the services after creating them"),
    OPTION_BOOL("renew-anon-volumes", 'V',
                "Recreate containers with new anonymous volumes instead of reusing the old ones"),
    OPTION_BOOL("timestamps", 0, "Show timestamps"),
    REFUSED("menu"),
    REFUSED("watch"),
    OPTION_END,
};
static const struct option of_version[] = {
    OPTION_STRING(
        "format", 'f',
        "Format the output (\"pretty\", \"json\"); JSON has the matching version of Docker "
        "Compose"),
    OPTION_BOOL("short", 0, "Show only the version number"),
    OPTION_END,
};

static int run_version(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const char *format = args_str(args, "format");

    if (*format != '\0' && strcmp(format, "pretty") != 0 && strcmp(format, "json") != 0)
        return sw_err_set(err, SW_E_INVALID, "unsupported format \"%s\": use pretty or json",
                          format);
    if (args_bool(args, "short"))
        puts(strcmp(cli->program, "docker") == 0 ? CLIENT_INFO_COMPOSE_VERSION : sw_version);
    else if (strcmp(format, "json") == 0)
        puts("{\"version\":\"v" CLIENT_INFO_COMPOSE_VERSION "\"}");
    else
        printf("swarm compose version %s\n", sw_version);
    return 0;
}

/* Defines run_WORD(), which opens the project with the flags @how and calls compose_WORD(). */
#define DEFINE_RUN(word, how)                                                                      \
    static int run_##word(struct cli *cli, const struct args *args, struct sw_err *err)            \
    {                                                                                              \
        return compose_with(cli, args, how, compose_##word, err);                                  \
    }

DEFINE_RUN(attach, COMPOSE_CHANGES)
DEFINE_RUN(build, COMPOSE_FILES)
DEFINE_RUN(config, COMPOSE_FILES | COMPOSE_DEPS | COMPOSE_OFFLINE)
DEFINE_RUN(cp, COMPOSE_PATHS | COMPOSE_CHANGES)
DEFINE_RUN(create, COMPOSE_FILES | COMPOSE_DEPS | COMPOSE_STARTS)
DEFINE_RUN(down, COMPOSE_CHANGES)
DEFINE_RUN(events, 0)
DEFINE_RUN(exec, COMPOSE_FIRST | COMPOSE_CHANGES)
DEFINE_RUN(images, 0)
DEFINE_RUN(kill, COMPOSE_CHANGES)
DEFINE_RUN(logs, 0)
DEFINE_RUN(pause, COMPOSE_CHANGES)
DEFINE_RUN(port, COMPOSE_FIRST)
DEFINE_RUN(ps, 0)
DEFINE_RUN(pull, COMPOSE_FILES)
DEFINE_RUN(push, COMPOSE_FILES)
DEFINE_RUN(restart, COMPOSE_STARTS)
DEFINE_RUN(rm, COMPOSE_CHANGES)
DEFINE_RUN(run, COMPOSE_FILES | COMPOSE_DEPS | COMPOSE_FIRST | COMPOSE_STARTS)
DEFINE_RUN(scale, COMPOSE_FILES | COMPOSE_DEPS | COMPOSE_NUMBERS | COMPOSE_STARTS)
DEFINE_RUN(start, COMPOSE_DEPS | COMPOSE_STARTS)
DEFINE_RUN(stats, 0)
DEFINE_RUN(stop, COMPOSE_CHANGES)
DEFINE_RUN(top, 0)
DEFINE_RUN(unpause, 0)
DEFINE_RUN(up, COMPOSE_FILES | COMPOSE_DEPS | COMPOSE_STARTS)
DEFINE_RUN(volumes, 0)
DEFINE_RUN(wait, 0)

#define SUBCOMMAND(word, table, text, ...)                                                         \
    {                                                                                              \
        .name = (#word), .options = (table), .summary = (text), .run = run_##word, __VA_ARGS__     \
    }
#define SERVICES .usage = "[OPTIONS] [SERVICE...]"

const struct command cmd_compose[] = {
    SUBCOMMAND(attach, of_attach, "Attach to a service's running container",
               .usage = "[OPTIONS] SERVICE"),
    SUBCOMMAND(build, of_build, "Build or rebuild services", SERVICES),
    SUBCOMMAND(config, of_config,
               "Print the merged configuration, in a format that \"stack deploy\" also accepts",
               SERVICES),
    SUBCOMMAND(cp, of_cp, "Copy files between a service's containers and this machine",
               .usage = "[OPTIONS] SERVICE:SRC_PATH|SRC_PATH|- SERVICE:DEST_PATH|DEST_PATH|-"),
    SUBCOMMAND(create, of_create, "Create containers for services", SERVICES),
    SUBCOMMAND(down, of_down, "Stop and remove containers and networks", SERVICES),
    SUBCOMMAND(events, of_events, "Receive real time events from containers",
               .usage = "[OPTIONS] [SERVICE]"),
    SUBCOMMAND(exec, of_exec, "Execute a command in a running container",
               .usage = "[OPTIONS] SERVICE COMMAND [ARG...]", .options_first = true),
    SUBCOMMAND(images, cmd_ids_options, "List images used by the containers", SERVICES),
    SUBCOMMAND(kill, of_kill, "Force stop containers", SERVICES),
    SUBCOMMAND(logs, of_logs, "View output from containers", SERVICES),
    { .name = "ls",
      .usage = "[OPTIONS]",
      .summary = "List running projects",
      .options = of_ls,
      .run = compose_ls },
    SUBCOMMAND(pause, NULL, "Pause services", SERVICES),
    SUBCOMMAND(port, of_port, "Print the public port for a port binding",
               .usage = "[OPTIONS] SERVICE PRIVATE_PORT"),
    SUBCOMMAND(ps, of_ps, "List containers", SERVICES),
    SUBCOMMAND(pull, of_pull, "Pull service images", SERVICES),
    SUBCOMMAND(push, of_push, "Push the images of services that have a build section", SERVICES),
    SUBCOMMAND(restart, of_restart, "Restart containers", SERVICES),
    SUBCOMMAND(rm, of_rm, "Remove stopped containers", SERVICES),
    SUBCOMMAND(run, of_run, "Run a one-off command on a service",
               .usage = "[OPTIONS] SERVICE [COMMAND] [ARG...]", .options_first = true),
    SUBCOMMAND(scale, of_scale, "Scale services", .usage = "[OPTIONS] SERVICE=REPLICAS..."),
    SUBCOMMAND(start, of_start, "Start services", SERVICES),
    SUBCOMMAND(stats, container_stats_options, "Display a live stream of resource usage", SERVICES),
    SUBCOMMAND(stop, of_stop, "Stop services", SERVICES),
    SUBCOMMAND(top, NULL, "Display the running processes", SERVICES),
    SUBCOMMAND(unpause, NULL, "Unpause services", SERVICES),
    SUBCOMMAND(up, of_up, "Create and start containers", SERVICES),
    SUBCOMMAND(version, of_version, "Show the version", .usage = "[OPTIONS]"),
    SUBCOMMAND(volumes, cmd_ids_options, "List volumes", .usage = "[OPTIONS]"),
    SUBCOMMAND(wait, NULL, "Block until the containers of services stop", SERVICES),
    COMMAND_REFUSED("bridge", "use \"swarm deploy\" to run a project on a cluster"),
    COMMAND_REFUSED("commit", "use \"container commit\""),
    COMMAND_REFUSED("export", "use \"container export\""),
    COMMAND_REFUSED("publish", "Compose files cannot be stored in registries"),
    COMMAND_REFUSED("watch", "\"develop\" is ignored; use a bind mount or \"up --build\""),
    { .name = NULL },
};
