/* SPDX-License-Identifier: Apache-2.0
 * build_options.c - the options of "build", and the choice between the classic builder and
 * BuildKit. */
#include <stdlib.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/client/config.h"
#include "cli/cmd/builder/build.h"
#include "cli/cmd/common.h"
#include "cli/spec/parts.h"
#include "common/base/macro.h"

#define HIDDEN(name, letter, type)                                                                 \
    {                                                                                              \
        name, letter, type, NULL, "", NULL, NULL, true                                             \
    }

const struct option build_options[] = {
    { "add-host", 0, OPT_LIST, NULL, "Add a custom host-to-IP mapping (\"host:ip\")", NULL, NULL,
      false },
    { "build-arg", 0, OPT_LIST, NULL, "Set build-time variables", NULL, NULL, false },
    { "build-context", 0, OPT_LIST, NULL,
      "Additional build contexts (\"name=path\", \"name=docker-image://image\")", NULL, NULL,
      false },
    { "file", 'f', OPT_STRING, NULL, "Name of the Dockerfile (Default is \"PATH/Dockerfile\")",
      NULL, NULL, false },
    { "force-rm", 0, OPT_BOOL, NULL, "Always remove intermediate containers", NULL, NULL, false },
    { "iidfile", 0, OPT_STRING, NULL, "Write the image ID to the file", NULL, NULL, false },
    { "label", 0, OPT_LIST, NULL, "Set metadata for an image", NULL, NULL, false },
    { "load", 0, OPT_BOOL, NULL, "Store the result as a local image (the default)", NULL, NULL,
      false },
    { "memory", 'm', OPT_BYTES, NULL, "Memory limit", NULL, NULL, false },
    { "metadata-file", 0, OPT_STRING, NULL, "Write build result metadata to a file", NULL, NULL,
      false },
    { "network", 0, OPT_STRING, NULL,
      "Set the networking mode for the RUN instructions during build", "default", NULL, false },
    { "no-cache", 0, OPT_BOOL, NULL, "Do not use cache when building the image", NULL, NULL,
      false },
    { "no-cache-filter", 0, OPT_LIST, NULL, "Do not cache specified stages", NULL, NULL, false },
    { "output", 'o', OPT_LIST, NULL,
      "Output destination (\"type=local,dest=path\"; also tar, image, registry, cacheonly)", NULL,
      NULL, false },
    { "platform", 0, OPT_STRING, NULL, "Set platform if server is multi-platform capable", NULL,
      NULL, false },
    { "progress", 0, OPT_STRING, NULL,
      "Set type of progress output (\"auto\", \"plain\", \"tty\", \"quiet\")", NULL, NULL, false },
    { "pull", 0, OPT_BOOL, NULL, "Always attempt to pull a newer version of the image", NULL, NULL,
      false },
    { "push", 0, OPT_BOOL, NULL, "Push the image to its registry after the build", NULL, NULL,
      false },
    { "quiet", 'q', OPT_BOOL, NULL, "Suppress the build output and print image ID on success", NULL,
      NULL, false },
    { "rm", 0, OPT_BOOL, NULL, "Remove intermediate containers after a successful build", "true",
      NULL, false },
    { "secret", 0, OPT_LIST, NULL,
      "Secret to expose to the build (\"id=name[,src=file|,env=VARIABLE]\")", NULL, NULL, false },
    { "shm-size", 0, OPT_BYTES, NULL, "Size of \"/dev/shm\"", NULL, NULL, false },
    { "squash", 0, OPT_BOOL, NULL, "Squash newly built layers into a single new layer", NULL, NULL,
      false },
    { "ssh", 0, OPT_LIST, NULL,
      "SSH agent socket or keys to expose to the build (\"default|id[=socket|key[,key]]\")", NULL,
      NULL, false },
    { "tag", 't', OPT_LIST, NULL, "Name and optionally a tag in the \"name:tag\" format", NULL,
      NULL, false },
    { "target", 0, OPT_STRING, NULL, "Set the target build stage to build.", NULL, NULL, false },
    /* Accepted and ignored, because they do not affect the result. */
    HIDDEN("allow", 0, OPT_LIST),
    HIDDEN("cache-from", 0, OPT_LIST),
    HIDDEN("compress", 0, OPT_BOOL),
    /* Rejected unless they have their default value; see refused[]. */
    HIDDEN("annotation", 0, OPT_LIST),
    HIDDEN("attest", 0, OPT_LIST),
    HIDDEN("builder", 0, OPT_STRING),
    HIDDEN("cache-to", 0, OPT_LIST),
    HIDDEN("call", 0, OPT_STRING),
    HIDDEN("cgroup-parent", 0, OPT_STRING),
    HIDDEN("check", 0, OPT_BOOL),
    HIDDEN("cpu-period", 0, OPT_STRING),
    HIDDEN("cpu-quota", 0, OPT_STRING),
    HIDDEN("cpu-shares", 'c', OPT_STRING),
    HIDDEN("cpuset-cpus", 0, OPT_STRING),
    HIDDEN("cpuset-mems", 0, OPT_STRING),
    HIDDEN("isolation", 0, OPT_STRING),
    HIDDEN("memory-swap", 0, OPT_STRING),
    HIDDEN("security-opt", 0, OPT_LIST),
    HIDDEN("provenance", 0, OPT_STRING),
    HIDDEN("sbom", 0, OPT_STRING),
    HIDDEN("ulimit", 0, OPT_LIST),
    OPTION_END,
};

static const struct {
    const char *option;
    const char *neutral; /* the default value, which is accepted */
} refused[] = {
    { "annotation", "" },       { "attest", "" },       { "builder", "default" },
    { "cache-to", "" },         { "call", "build" },    { "cgroup-parent", "" },
    { "check", "false" },       { "cpu-period", "0" },  { "cpu-quota", "0" },
    { "cpu-shares", "0" },      { "cpuset-cpus", "" },  { "cpuset-mems", "" },
    { "isolation", "default" }, { "memory-swap", "0" }, { "security-opt", "" },
    { "provenance", "false" },  { "sbom", "false" },    { "ulimit", "" },
};

/* Returns the name of a given option that requires BuildKit, or NULL. */
static const char *needs_session(const struct args *args)
{
    static const char *const options[] = {
        "build-context", "metadata-file", "no-cache-filter", "output", "push", "secret", "ssh"
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(options); i++) {
        if (args_set(args, options[i]))
            return options[i];
    }
    return NULL;
}

int build_refuse(const struct args *args, bool session, struct sw_err *err)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(refused); i++) {
        const char *option = refused[i].option;

        if (args_set(args, option) && strcmp(args_str(args, option), refused[i].neutral) != 0)
            return sw_err_set(err, SW_E_UNSUPPORTED, "--%s of a build is not supported", option);
    }
    if (session && args_bool(args, "squash"))
        return sw_err_set(err, SW_E_UNSUPPORTED, "--squash is not supported with BuildKit");
    if (!session && needs_session(args) != NULL)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "--%s needs BuildKit, which is disabled by DOCKER_BUILDKIT",
                          needs_session(args));
    return 0;
}

void build_variables(const struct cli *cli, const struct args *args, struct strv *out)
{
    const struct strv *given = args_list(args, "build-arg");
    json_auto_t *config = config_load();

    for (size_t i = 0; i < given->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *pair = env_resolve(given->v[i], cmd_getenv, NULL);

        if (strchr(pair, '=') != NULL)
            strv_add(out, pair);
    }
    config_proxies(config, cli->host, out);
}

int build_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const char *setting = getenv("DOCKER_BUILDKIT");
    bool session = needs_session(args) != NULL || args_set(args, "progress");

    if (setting != NULL && *setting != '\0' && text_bool(setting, &session, err) < 0)
        return sw_err_wrap(err, "DOCKER_BUILDKIT");
    return session ? build_run_session(cli, args, err) : build_run_classic(cli, args, err);
}
