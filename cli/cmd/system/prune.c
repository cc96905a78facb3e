/* SPDX-License-Identifier: Apache-2.0
 * prune.c - the "prune" commands and their confirmation prompts. */
#include "cli/cmd/system/prune.h"

#include <string.h>

#include "cli/cmd/common.h"
#include "cli/cmd/natural.h"
#include "cli/cmd/system/all_nodes.h"
#include "common/base/macro.h"

#define SURE "\nAre you sure you want to continue?"

struct kind {
    const char *path;
    const char *list; /* the response member that lists the deleted objects */
    const char *title;
};
static const struct kind containers = { "/containers/prune", "ContainersDeleted",
                                        "Deleted Containers:" };
static const struct kind networks = { "/networks/prune", "NetworksDeleted", "Deleted Networks:" };
static const struct kind volumes = { "/volumes/prune", "VolumesDeleted", "Deleted Volumes:" };
static const struct kind images = { "/images/prune", "ImagesDeleted", "Deleted Images:" };
static const struct kind builds = { "/build/prune", "CachesDeleted",
                                    "Deleted build cache objects:" };

/* @all adds "all=1", for the build cache, which has no such filter. The reclaimed space is added to
 * @bytes. */
static int prune(struct cli *cli, const struct kind *k, const json_t *filters, bool all,
                 int64_t *bytes, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *answer = NULL;
    const json_t *one;
    size_t i;

    sw_buf_puts(&url, k->path);
    if (all)
        url_query(&url, "all", "1");
    url_filters(&url, filters);
    if (cli_call(cli, "POST", sw_buf_str(&url), NULL, &answer, err) < 0)
        return err->code;
    *bytes += js_int(answer, "SpaceReclaimed");
    cmd_warn_each(answer);
    if (js_len(answer, k->list) == 0)
        return 0;
    printf("%s\n", k->title);
    json_array_foreach(js_get(answer, k->list), i, one)
    {
        if (json_is_string(one))
            printf("%s\n", json_string_value(one));
        else if (*js_str(one, "Untagged") != '\0')
            printf("untagged: %s\n", js_str(one, "Untagged"));
        else
            printf("deleted: %s\n", js_str(one, "Deleted"));
    }
    printf("\n");
    return 0;
}

static void print_total(int64_t bytes)
{
    SW_CLEANUP(sw_free_ptr) char *size = cmd_size((double)bytes, 4);

    printf("Total reclaimed space: %s\n", size);
}

/* @filter and @value are an additional filter; "" for none. */
static int run(struct cli *cli, const struct args *args, const struct kind *k, const char *question,
               const char *filter, const char *value, struct sw_err *err)
{
    json_auto_t *filters = NULL;
    int64_t bytes = 0;

    if (cmd_filters(args, &filters, err) < 0)
        return err->code;
    if (strcmp(filter, "all") == 0 && json_object_get(filters, "all") != NULL)
        return sw_err_set(err, SW_E_INVALID,
                          "conflicting options: cannot specify both --all and --filter all=1");
    if (*filter != '\0')
        filters_set(filters, filter, value);
    if (!args_bool(args, "force") && !cmd_confirm(question))
        return 0;
    if (prune(cli, k, filters, false, &bytes, err) < 0)
        return err->code;
    if (k != &networks)
        print_total(bytes);
    return 0;
}

int prune_run_containers(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return run(cli, args, &containers, "WARNING! This will remove all stopped containers." SURE, "",
               "", err);
}

int prune_run_networks(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return run(cli, args, &networks,
               "WARNING! This will remove all custom networks not used by at least one "
               "container." SURE,
               "", "", err);
}

int prune_run_volumes(struct cli *cli, const struct args *args, struct sw_err *err)
{
    if (args_bool(args, "all"))
        return run(cli, args, &volumes,
                   "WARNING! This will remove all local volumes not used by at least one "
                   "container." SURE,
                   "all", "true", err);
    return run(cli, args, &volumes,
               "WARNING! This will remove anonymous local volumes not used by at least one "
               "container." SURE,
               "", "", err);
}

int prune_run_images(struct cli *cli, const struct args *args, struct sw_err *err)
{
    if (args_bool(args, "all"))
        return run(cli, args, &images,
                   "WARNING! This will remove all images without at least one container "
                   "associated to them." SURE,
                   "dangling", "false", err);
    return run(cli, args, &images, "WARNING! This will remove all dangling images." SURE,
               "dangling", "true", err);
}

int prune_run_builds(struct cli *cli, const struct args *args, struct sw_err *err)
{
    bool all = args_bool(args, "all");
    SW_CLEANUP(sw_free_ptr)
    char *path = cli_printf("%s?all=%d&keep-storage=%lld&max-used-space=%lld&min-free-space=%lld",
                            builds.path, all, (long long)args_bytes(args, "keep-storage"),
                            (long long)args_bytes(args, "max-used-space"),
                            (long long)args_bytes(args, "min-free-space"));
    const struct kind some = { path, builds.list, builds.title };

    return run(cli, args, &some,
               all ? "WARNING! This will remove all build cache." SURE
                   : "WARNING! This will remove all dangling build cache." SURE,
               "", "", err);
}

/* ---- system prune ---------------------------------------------------------------------------- */

static char *question_of(const struct args *args, const json_t *filters)
{
    static const char *const names[] = { "label", "label!", "until" };
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_auto_t *lines = json_array();
    bool all = args_bool(args, "all");
    const json_t *line;
    size_t i;

    sw_buf_puts(&text, "WARNING! This will remove:\n  - all stopped containers\n"
                       "  - all networks not used by at least one container\n");
    if (args_bool(args, "volumes"))
        sw_buf_puts(&text, "  - all anonymous volumes not used by at least one container\n");
    sw_buf_puts(&text, all ? "  - all images without at least one container associated to them\n"
                             "  - all build cache\n"
                           : "  - all dangling images\n  - unused build cache\n");
    for (i = 0; i < 3; i++) {
        const char *value;
        json_t *set;

        json_object_foreach(json_object_get(filters, names[i]), value, set)
        {
            SW_CLEANUP(sw_free_ptr) char *one = cli_printf("%s=%s", names[i], value);

            json_array_append_new(lines, json_pack("{s:s}", "Line", one));
        }
    }
    natural_sort(lines, "Line");
    if (json_array_size(lines) > 0)
        sw_buf_puts(&text, "\n  Items to be pruned will be filtered with:\n");
    json_array_foreach(lines, i, line) sw_buf_printf(&text, "  - %s\n", js_str(line, "Line"));
    sw_buf_puts(&text, "\nAre you sure you want to continue?");
    return cli_take(&text);
}

static const struct table_column node_columns[] = {
    { "Node", "NODE" },           { "Containers", "CONTAINERS" }, { "Networks", "NETWORKS" },
    { "Volumes", "VOLUMES" },     { "Images", "IMAGES" },         { "BuildCache", "BUILD CACHE" },
    { "Reclaimed", "RECLAIMED" },
};
static const struct table nodes_table = {
    node_columns,
    SW_ARRAY_LEN(node_columns),
    "{{.Node}}\t{{.Containers}}\t{{.Networks}}\t{{.Volumes}}\t{{.Images}}\t{{.BuildCache}}\t{{."
    "Reclaimed}}",
    "Node",
};

static int print_nodes(const json_t *nodes, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    json_auto_t *rows = json_array();
    const json_t *node;
    double bytes = 0;
    size_t i;

    json_array_foreach(nodes, i, node)
    {
        json_t *row;

        if (!all_nodes_answered(node))
            continue;
        row = json_object();
        json_object_update(row, js_get(node, "Deleted"));
        js_set_str(row, "Node", js_str(node, "Hostname"));
        row_take(row, "Reclaimed", cmd_size(js_num(node, "SpaceReclaimed"), 4));
        json_array_append_new(rows, row);
        bytes += js_num(node, "SpaceReclaimed");
    }
    if (table_print(&out, &nodes_table, rows, "", false, err) < 0)
        return err->code;
    printf("%s\n", sw_buf_str(&out));
    print_total(js_truncate(bytes));
    return 0;
}

static int prune_all_nodes(struct cli *cli, const struct args *args, struct sw_err *err)
{
    bool all = args_bool(args, "all");
    bool with_volumes = args_bool(args, "volumes");
    json_auto_t *body = json_pack("{s:b,s:b}", "All", all, "Volumes", with_volumes);
    json_auto_t *nodes = NULL;
    SW_CLEANUP(sw_free_ptr)
    char *question = cli_printf(
        "WARNING! This will remove on every node of the swarm:\n"
        "  - all stopped containers\n"
        "  - all networks not used by at least one container\n%s"
        "  - all images that the node fetched on its own and that no container or service uses\n"
        "  - %s build cache\n" SURE,
        with_volumes ? "  - all anonymous volumes not used by at least one container\n" : "",
        all ? "all" : "unused");

    if (args_set(args, "filter"))
        return sw_err_set(err, SW_E_INVALID,
                          "conflicting options: cannot specify both --all-nodes and --filter");
    if (!args_bool(args, "force") && !cmd_confirm(question))
        return 0;
    if (all_nodes_ask(cli, "/nodes/prune", body, &nodes, err) < 0 || print_nodes(nodes, err) < 0)
        return err->code;
    return all_nodes_report(nodes);
}

int system_run_prune(struct cli *cli, const struct args *args, struct sw_err *err)
{
    bool all = args_bool(args, "all");
    SW_CLEANUP(sw_free_ptr) char *question = NULL;
    json_auto_t *filters = NULL;
    json_auto_t *of_images = NULL;
    int64_t bytes = 0;

    if (args_bool(args, "all-nodes"))
        return prune_all_nodes(cli, args, err);
    if (cmd_filters(args, &filters, err) < 0)
        return err->code;
    if (args_bool(args, "volumes") && json_object_get(filters, "until") != NULL)
        return sw_err_set(err, SW_E_INVALID,
                          "ERROR: The \"until\" filter is not supported with \"--volumes\"");
    question = question_of(args, filters);
    if (!args_bool(args, "force") && !cmd_confirm(question))
        return 0;
    of_images = json_deep_copy(filters);
    filters_set(of_images, "dangling", all ? "false" : "true");
    if (prune(cli, &containers, filters, false, &bytes, err) < 0 ||
        prune(cli, &networks, filters, false, &bytes, err) < 0 ||
        (args_bool(args, "volumes") && prune(cli, &volumes, filters, false, &bytes, err) < 0) ||
        prune(cli, &images, of_images, false, &bytes, err) < 0)
        return err->code;
    if (prune(cli, &builds, filters, all, &bytes, err) < 0 && err->code != SW_E_NOT_FOUND &&
        err->code != SW_E_UNSUPPORTED) /* the daemon may have no builder */
        return err->code;
    print_total(bytes);
    return 0;
}

#define OPTION_PRUNE_FILTER(example)                                                               \
    {                                                                                              \
        "filter", 0, OPT_LIST, "filter", "Provide filter values (e.g. \"" example "\")", NULL,     \
            filters_check, false                                                                   \
    }
#define OPTION_PRUNE_FORCE OPTION_BOOL("force", 'f', "Do not prompt for confirmation")

const struct option prune_options[] = {
    OPTION_PRUNE_FILTER("until=<timestamp>"),
    OPTION_PRUNE_FORCE,
    OPTION_END,
};
const struct option prune_images_options[] = {
    OPTION_BOOL("all", 'a', "Remove all unused images, not just dangling ones"),
    OPTION_PRUNE_FILTER("until=<timestamp>"),
    OPTION_PRUNE_FORCE,
    OPTION_END,
};
const struct option prune_volumes_options[] = {
    OPTION_BOOL("all", 'a', "Remove all unused volumes, not just anonymous ones"),
    OPTION_PRUNE_FILTER("label=<label>"),
    OPTION_PRUNE_FORCE,
    OPTION_END,
};
const struct option prune_builds_options[] = {
    OPTION_BOOL("all", 'a', "Remove all unused build cache, not just dangling ones"),
    OPTION_PRUNE_FILTER("until=24h"),
    OPTION_PRUNE_FORCE,
    { "keep-storage", 0, OPT_BYTES, NULL, "Amount of disk space to keep for cache", NULL, NULL,
      false },
    { "max-used-space", 0, OPT_BYTES, NULL,
      "Maximum amount of disk space allowed to keep for cache", NULL, NULL, false },
    { "min-free-space", 0, OPT_BYTES, NULL, "Target amount of free disk space after pruning", NULL,
      NULL, false },
    OPTION_ALIAS("reserved-space", "keep-storage"),
    OPTION_END,
};

const struct option system_prune_options[] = {
    OPTION_BOOL("all", 'a', "Remove all unused images not just dangling ones"),
    OPTION_BOOL("all-nodes", 0,
                "Prune every node of the swarm; keeps images that users stored or services need"),
    OPTION_PRUNE_FILTER("label=<key>=<value>"),
    OPTION_PRUNE_FORCE,
    OPTION_BOOL("volumes", 0, "Prune anonymous volumes"),
    OPTION_END,
};
