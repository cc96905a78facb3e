/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/image/image.h"

#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>

#include "cli/client/api_fields.h"
#include "cli/cmd/builder/build.h"
#include "cli/cmd/system/prune.h"
#include "cli/spec/imageref.h"
#include "cli/spec/platform.h"

#define OPTION_PLATFORM(verb)                                                                      \
    OPTION_STRING("platform", 0,                                                                   \
                  verb                                                                             \
                  " only the given platform: \"os[/arch[/variant]]\", such as \"linux/amd64\"")

const char *image_default_platform(const struct args *args)
{
    const char *standard = getenv("DOCKER_DEFAULT_PLATFORM");

    return args_set(args, "platform") || standard == NULL ? args_str(args, "platform") : standard;
}

int image_platform_query(struct cli *cli, const struct args *args, const char *key,
                         const char *needed, struct sw_buf *url, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *json = NULL;
    struct utsname here = { 0 };
    struct client *c = NULL;

    if (*args_str(args, "platform") == '\0')
        return 0;
    (void)uname(&here);
    if (platform_to_json(args_str(args, "platform"), here.machine, &json, err) < 0 ||
        cli_client(cli, &c, err) < 0 || client_negotiate(c, err) < 0 ||
        api_require(client_api_version(c), needed, "--platform", err) < 0)
        return err->code;
    url_query(url, key, json);
    return 0;
}

static int run_tag(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(imageref_fini) struct imageref ref = { 0 };
    SW_CLEANUP(sw_free_ptr) char *repository = NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    if (!imageref_parse(args->pos.v[1], &ref))
        return sw_err_set(err, SW_E_INVALID,
                          "error parsing reference: \"%s\" is not a valid repository/tag: "
                          "invalid reference format",
                          args->pos.v[1]);
    repository = cli_printf("%s/%s", ref.domain, ref.path);
    url_path(&url, "/images/", args->pos.v[0], "/tag");
    url_query(&url, "repo", repository);
    url_query(&url, "tag", ref.tag != NULL ? ref.tag : "latest");
    return cmd_post(cli, sw_buf_str(&url), NULL, err);
}

static void say_deleted(const json_t *list)
{
    size_t i;
    json_t *d;

    json_array_foreach(list, i, d)
    {
        if (*js_str(d, "Deleted") != '\0')
            printf("Deleted: %s\n", js_str(d, "Deleted"));
        else
            printf("Untagged: %s\n", js_str(d, "Untagged"));
    }
}

static int run_rm(struct cli *cli, const struct args *args, struct sw_err *err)
{
    bool force = args_bool(args, "force");
    struct client *c = NULL;
    int status = 0;

    if (cli_client(cli, &c, err) < 0)
        return err->code;
    for (size_t i = 0; i < args->pos.n; i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
        json_auto_t *list = NULL;
        int r;

        url_path(&url, "/images/", args->pos.v[i], "");
        if (force)
            url_query(&url, "force", "1");
        cmd_query_flag(&url, "noprune", args, "no-prune");
        if (image_platform_query(cli, args, "platforms", "1.50", &url, err) < 0)
            return err->code;
        r = client_call(c, "DELETE", sw_buf_str(&url), NULL, &list, err);
        if (r == 0) {
            say_deleted(list);
            continue;
        }
        fflush(stdout);
        cli_report(cli, err);
        if (!force || r != SW_E_NOT_FOUND) /* forced, a missing image is only worth a word */
            status = 1;
    }
    return status;
}

static int run_inspect(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf path = SW_BUF_INIT;

    sw_buf_puts(&path, "/images/{}/json");
    if (image_platform_query(cli, args, "platform", "1.49", &path, err) < 0)
        return err->code;
    return cmd_inspect(cli, args, (struct inspection){ .path = sw_buf_str(&path) }, err);
}

static const struct option ls_options[] = {
    OPTION_BOOL("all", 'a', "Show all images (default hides intermediate images)"),
    OPTION_BOOL("digests", 0, "Show digests"),
    OPTION_FILTER,
    OPTION_FORMAT,
    OPTION_BOOL("no-trunc", 0, "Don't truncate output"),
    OPTION_BOOL("quiet", 'q', "Only show image IDs"),
    OPTION_END,
};
static const struct option rm_options[] = {
    OPTION_BOOL("force", 'f', "Force removal of the image"),
    OPTION_BOOL("no-prune", 0, "Do not delete untagged parents"),
    OPTION_PLATFORM("Remove"),
    OPTION_END,
};
static const struct option load_options[] = {
    OPTION_STRING("input", 'i', "Read from tar archive file, instead of STDIN"),
    OPTION_PLATFORM("Load"),
    OPTION_BOOL("quiet", 'q', "Suppress the load output"),
    OPTION_END,
};
static const struct option import_options[] = {
    OPTION_LIST("change", 'c', "Apply Dockerfile instruction to the created image"),
    OPTION_STRING("message", 'm', "Set commit message for imported image"),
    OPTION_STRING("platform", 0, "Set platform if server is multi-platform capable"),
    OPTION_END,
};
static const struct option save_options[] = {
    OPTION_STRING("output", 'o', "Write to a file, instead of STDOUT"),
    OPTION_PLATFORM("Save"),
    OPTION_END,
};
static const struct option pull_options[] = {
    OPTION_BOOL("all-tags", 'a', "Download all tagged images in the repository"),
    OPTION_STRING("platform", 0, "Set platform if server is multi-platform capable"),
    OPTION_BOOL("quiet", 'q', "Suppress verbose output"),
    OPTION_END,
};
static const struct option push_options[] = {
    OPTION_BOOL("all-tags", 'a', "Push all tags of an image to the repository"),
    OPTION_PLATFORM("Push"),
    OPTION_BOOL("quiet", 'q', "Suppress verbose output"),
    OPTION_END,
};
static const struct option history_options[] = {
    OPTION_FORMAT,
    { "human", 'H', OPT_BOOL, NULL, "Print sizes and dates in human readable format", "true", NULL,
      false },
    OPTION_BOOL("no-trunc", 0, "Don't truncate output"),
    OPTION_PLATFORM("Show"),
    OPTION_BOOL("quiet", 'q', "Only show image IDs"),
    OPTION_END,
};
static const struct option inspect_options[] = { OPTION_INSPECT_FORMAT, OPTION_PLATFORM("Inspect"),
                                                 OPTION_END };

const struct command cmd_image[] = {
    { .name = "build",
      .usage = "[OPTIONS] PATH | URL | -",
      .summary = "Build an image from a Dockerfile",
      .more = BUILD_MORE,
      .options = build_options,
      .min = 1,
      .max = 1,
      .run = build_run },
    { .name = "history",
      .usage = "[OPTIONS] IMAGE",
      .summary = "Show the history of an image",
      .options = history_options,
      .run = image_run_history },
    { .name = "import",
      .usage = "[OPTIONS] file|URL|- [REPOSITORY[:TAG]]",
      .summary = "Import the contents from a tarball to create a filesystem image",
      .options = import_options,
      .run = image_run_import },
    { .name = "inspect",
      .usage = "[OPTIONS] IMAGE [IMAGE...]",
      .summary = "Display detailed information on one or more images",
      .options = inspect_options,
      .run = run_inspect },
    { .name = "load",
      .usage = "[OPTIONS]",
      .summary = "Load an image from a tar archive or STDIN",
      .options = load_options,
      .run = image_run_load },
    { .name = "ls",
      .aliases = "list",
      .usage = "[OPTIONS] [REPOSITORY[:TAG]]",
      .summary = "List images",
      .options = ls_options,
      .run = image_run_ls },
    { .name = "prune",
      .usage = "[OPTIONS]",
      .summary = "Remove unused images",
      .options = prune_images_options,
      .run = prune_run_images },
    { .name = "pull",
      .usage = "[OPTIONS] NAME[:TAG|@DIGEST]",
      .summary = "Download an image from a registry",
      .options = pull_options,
      .run = image_run_pull },
    { .name = "push",
      .usage = "[OPTIONS] NAME[:TAG]",
      .summary = "Upload an image to a registry",
      .options = push_options,
      .run = image_run_push },
    { .name = "rm",
      .aliases = "remove",
      .usage = "[OPTIONS] IMAGE [IMAGE...]",
      .summary = "Remove one or more images",
      .options = rm_options,
      .run = run_rm },
    { .name = "save",
      .usage = "[OPTIONS] IMAGE [IMAGE...]",
      .summary = "Save one or more images to a tar archive (streamed to STDOUT by default)",
      .options = save_options,
      .run = image_run_save },
    { .name = "tag",
      .usage = "SOURCE_IMAGE[:TAG] TARGET_IMAGE[:TAG]",
      .summary = "Create a tag TARGET_IMAGE that refers to SOURCE_IMAGE",
      .run = run_tag },
    { .name = NULL },
};
