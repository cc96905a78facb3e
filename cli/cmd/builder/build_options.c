/* SPDX-License-Identifier: Apache-2.0
 * build_options.c - the options of "build", and the choice between the classic builder and
 * BuildKit. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/client/config.h"
#include "cli/cmd/builder/build.h"
#include "cli/cmd/builder/build_session.h"
#include "cli/cmd/common.h"
#include "cli/spec/hostconfig.h"
#include "cli/spec/parts.h"
#include "common/base/macro.h"

const struct option build_options[] = {
    OPTION_LIST("add-host", 0, "Add a custom host-to-IP mapping (\"host:ip\")"),
    OPTION_LIST("build-arg", 0, "Set build-time variables"),
    OPTION_LIST("build-context", 0,
                "Additional build contexts (\"name=path\", \"name=docker-image://image\")"),
    OPTION_LIST("cache-from", 0, "Images to consider as cache sources"),
    OPTION_LIST("cache-to", 0, "Make the image usable as a cache source (\"type=inline\")"),
    OPTION_STRING("cgroup-parent", 0, "Set the parent cgroup for the RUN instructions"),
    OPTION_INT("cpu-period", 0, "Limit the CPU CFS (Completely Fair Scheduler) period"),
    OPTION_INT("cpu-quota", 0, "Limit the CPU CFS (Completely Fair Scheduler) quota"),
    OPTION_INT("cpu-shares", 'c', "CPU shares (relative weight)"),
    OPTION_STRING("cpuset-cpus", 0, "CPUs in which to allow execution (0-3, 0,1)"),
    OPTION_STRING("cpuset-mems", 0, "MEMs in which to allow execution (0-3, 0,1)"),
    OPTION_STRING("file", 'f', "Name of the Dockerfile (Default is \"PATH/Dockerfile\")"),
    OPTION_BOOL("force-rm", 0, "Always remove intermediate containers"),
    OPTION_STRING("iidfile", 0, "Write the image ID to the file"),
    OPTION_LIST("label", 0, "Set metadata for an image"),
    OPTION_BOOL("load", 0, "Store the result as a local image (the default)"),
    { "memory", 'm', OPT_BYTES, NULL, "Memory limit", NULL, NULL, false },
    { "memory-swap", 0, OPT_STRING, "bytes",
      "Swap limit equal to memory plus swap: -1 to enable unlimited swap", NULL, NULL, false },
    OPTION_STRING("metadata-file", 0, "Write build result metadata to a file"),
    { "network", 0, OPT_STRING, NULL,
      "Set the networking mode for the RUN instructions during build", "default", NULL, false },
    OPTION_BOOL("no-cache", 0, "Do not use cache when building the image"),
    OPTION_LIST("no-cache-filter", 0, "Do not cache specified stages"),
    OPTION_LIST(
        "output", 'o',
        "Output destination (\"type=local,dest=path\"; also tar, image, registry, cacheonly)"),
    OPTION_STRING("platform", 0, "Set platform if server is multi-platform capable"),
    OPTION_STRING("progress", 0,
                  "Set type of progress output (\"auto\", \"plain\", \"tty\", \"quiet\")"),
    OPTION_BOOL("pull", 0, "Always attempt to pull a newer version of the image"),
    OPTION_BOOL("push", 0, "Push the image to its registry after the build"),
    OPTION_BOOL("quiet", 'q', "Suppress the build output and print image ID on success"),
    { "rm", 0, OPT_BOOL, NULL, "Remove intermediate containers after a successful build", "true",
      NULL, false },
    OPTION_LIST("secret", 0,
                "Secret to expose to the build (\"id=name[,src=file|,env=VARIABLE]\")"),
    { "shm-size", 0, OPT_BYTES, NULL, "Size of \"/dev/shm\"", NULL, NULL, false },
    OPTION_BOOL("squash", 0, "Squash newly built layers into a single new layer"),
    OPTION_LIST(
        "ssh", 0,
        "SSH agent socket or keys to expose to the build (\"default|id[=socket|key[,key]]\")"),
    OPTION_LIST("tag", 't', "Name and optionally a tag in the \"name:tag\" format"),
    OPTION_STRING("target", 0, "Set the target build stage to build."),
    { "ulimit", 0, OPT_LIST, "ulimit", "Ulimit options", NULL, ulimit_check, false },
    /* Accepted and ignored, because they do not affect the result. */
    OPTION_HIDDEN("allow", OPT_LIST),
    OPTION_HIDDEN("compress", OPT_BOOL),
    /* Rejected unless they have their default value; see refused[]. */
    OPTION_HIDDEN("annotation", OPT_LIST),
    OPTION_HIDDEN("attest", OPT_LIST),
    OPTION_HIDDEN("builder", OPT_STRING),
    OPTION_HIDDEN("call", OPT_STRING),
    OPTION_HIDDEN("check", OPT_BOOL),
    OPTION_HIDDEN("isolation", OPT_STRING),
    OPTION_HIDDEN("security-opt", OPT_LIST),
    OPTION_HIDDEN("provenance", OPT_STRING),
    OPTION_HIDDEN("sbom", OPT_STRING),
    OPTION_END,
};

static const struct {
    const char *option;
    const char *neutral; /* the default value, which is accepted */
} refused[] = {
    { "annotation", "" },   { "attest", "" },          { "builder", "default" },
    { "call", "build" },    { "check", "false" },      { "isolation", "default" },
    { "security-opt", "" }, { "provenance", "false" }, { "sbom", "false" },
};

/* Returns the name of a given option that requires BuildKit, or NULL. */
static const char *needs_session(const struct args *args)
{
    static const char *const options[] = { "build-context",   "cache-to", "metadata-file",
                                           "no-cache-filter", "output",   "push",
                                           "secret",          "ssh" };

    for (size_t i = 0; i < SW_ARRAY_LEN(options); i++) {
        if (args_set(args, options[i]))
            return options[i];
    }
    return NULL;
}

int build_refuse(const struct args *args, bool session, struct sw_err *err)
{
    const struct strv *cache_to = args_list(args, "cache-to");

    for (size_t i = 0; i < SW_ARRAY_LEN(refused); i++) {
        const char *option = refused[i].option;

        if (args_set(args, option) && strcmp(args_str(args, option), refused[i].neutral) != 0)
            return sw_err_set(err, SW_E_UNSUPPORTED, "--%s of a build is not supported", option);
    }
    for (size_t i = 0; i < cache_to->n; i++) {
        if (strcmp(cache_to->v[i], "type=inline") != 0)
            return sw_err_set(err, SW_E_UNSUPPORTED,
                              "--cache-to %s is not supported: use type=inline", cache_to->v[i]);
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
    const char *epoch = getenv("SOURCE_DATE_EPOCH");
    json_auto_t *config = config_load();

    /* These come first, so that --build-arg overrides them. */
    if (epoch != NULL && !build_is_classic())
        strv_take(out, cli_printf("SOURCE_DATE_EPOCH=%s", epoch));
    if (args_set(args, "cache-to"))
        strv_add(out, "BUILDKIT_INLINE_CACHE=1");
    for (size_t i = 0; i < given->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *pair = env_resolve(given->v[i], cmd_getenv, NULL);

        if (strchr(pair, '=') != NULL)
            strv_add(out, pair);
    }
    config_proxies(config, cli->host, out);
}

bool build_is_classic(void)
{
    const char *setting = getenv("DOCKER_BUILDKIT");
    struct sw_err ignored;
    bool buildkit = true;

    return setting != NULL && text_bool(setting, &buildkit, &ignored) == 0 && !buildkit;
}

int build_limits(const struct args *args, bool session, json_t *out, struct sw_err *err)
{
    static const struct {
        const char *option;
        const char *parameter; /* of POST /build */
        const char *attribute; /* of BuildKit */
    } limits[] = {
        { "cgroup-parent", "cgroupparent", "cgroup-parent" },
        { "cpu-period", "cpuperiod", "cpuperiod" },
        { "cpu-quota", "cpuquota", "cpuquota" },
        { "cpu-shares", "cpushares", "cpushares" },
        { "cpuset-cpus", "cpusetcpus", "cpusetcpus" },
        { "cpuset-mems", "cpusetmems", "cpusetmems" },
    };
    int64_t swap = 0;

    for (size_t i = 0; i < SW_ARRAY_LEN(limits); i++) {
        if (args_set(args, limits[i].option))
            js_put(out, session ? limits[i].attribute : limits[i].parameter,
                   args_str(args, limits[i].option));
    }
    if (!args_set(args, "memory-swap"))
        return 0;
    if (swap_parse(args_str(args, "memory-swap"), &swap, err) < 0)
        return sw_err_wrap(err, "--memory-swap");
    js_set(out, "memswap", json_sprintf("%lld", (long long)swap));
    return 0;
}

int build_ulimits(const struct args *args, json_t *out, struct sw_err *err)
{
    const struct strv *given = args_list(args, "ulimit");

    for (size_t i = 0; i < given->n; i++) {
        json_t *one = NULL;

        if (ulimit_parse(given->v[i], &one, err) < 0)
            return err->code;
        (void)json_array_append_new(out, one);
    }
    return 0;
}

void build_cache_sources(const struct args *args, struct strv *out)
{
    static const char *const known[] = { "type", "ref", NULL };
    const struct strv *given = args_list(args, "cache-from");

    for (size_t i = 0; i < given->n; i++) {
        json_auto_t *f = json_object();
        struct sw_err ignored;

        if (strchr(given->v[i], '=') == NULL)
            text_split(given->v[i], ',', out);
        else if (build_fields(given->v[i], known, f, &ignored) == 0 && js_is(f, "type", "registry"))
            strv_add(out, js_str(f, "ref"));
        else
            fprintf(stderr, "WARNING: --cache-from %s is not supported and is not used\n",
                    given->v[i]);
    }
}

int build_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const char *setting = getenv("DOCKER_BUILDKIT");
    bool session = needs_session(args) != NULL || args_set(args, "progress");

    if (setting != NULL && *setting != '\0' && text_bool(setting, &session, err) < 0)
        return sw_err_wrap(err, "DOCKER_BUILDKIT");
    return session ? build_run_session(cli, args, err) : build_run_classic(cli, args, err);
}
