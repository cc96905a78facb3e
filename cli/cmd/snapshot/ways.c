/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/snapshot/snapshot.h"

#include "cli/render/escape.h"
#include "common/backup/messages.h"
#include "common/base/time.h"

#define REQUEST_MS  20000
#define DEADLINE_NS (20 * SW_NS_PER_S) /* no further node is asked after it */

struct ways {
    json_t *subjects; /* an array of volumes or nodes for each "WAY (REASON)" */
    json_t *warnings;
};

static void add(struct ways *all, const char *way, const char *reason, const char *node,
                const char *volume)
{
    SW_CLEANUP(sw_free_ptr) char *key = cli_printf("%s (%s)", way, reason);

    if (json_object_get(all->subjects, key) == NULL)
        (void)json_object_set_new_nocheck(all->subjects, key, json_array());
    (void)json_array_append_new(json_object_get(all->subjects, key),
                                volume != NULL ? json_sprintf("%s/%s", node, volume)
                                               : json_sprintf("node %s", node));
}

static void add_node(struct ways *all, struct cli *cli, const char *id, const char *node)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__CapturePlan *plan = NULL;
    json_auto_t *reply = NULL;
    struct sw_err err;

    if (cmd_call(cli, "GET /nodes/{}/captures/plan?ways=1", id, NULL, &reply, &err) < 0 ||
        codec_decode(&capture_plan_codec, reply, &plan, &err) < 0)
        add(all, "unknown", err.msg, node, NULL);
    for (size_t i = 0; plan != NULL && i < plan->n_ways; i++) {
        const Swarm__V1__CaptureWay *each = plan->ways[i];
        const char *warning = each->warning;

        add(all, each->way, each->reason, node, each->name);
        if (warning[0] != '\0' && !js_array_has(all->warnings, warning))
            (void)json_array_append_new(all->warnings, json_string(warning));
    }
}

static void print_ways(const struct ways *all, FILE *to)
{
    const json_t *subjects, *each;
    const char *way;
    size_t i;

    json_object_foreach(all->subjects, way, subjects)
    {
        SW_CLEANUP(sw_free_ptr) char *list = cmd_join(subjects, ", ");

        escape_print_line(to, "Source:       %s: %s", way, list);
    }
    json_array_foreach(all->warnings, i, each)
    {
        escape_print_line(to, "Warning:      %s", js_text(each));
    }
}

void snapshot_print_ways(struct cli *cli, FILE *to)
{
    const int64_t deadline_ns = sw_mono_ns() + DEADLINE_NS;
    json_auto_t *subjects = json_object();
    json_auto_t *warnings = json_array();
    struct ways all = { subjects, warnings };
    json_auto_t *nodes = NULL;
    const json_t *node;
    struct client *c = NULL;
    struct sw_err err;
    size_t i;

    if (cli_client(cli, &c, &err) < 0 || cli_get(cli, "/nodes", &nodes, &err) < 0) {
        escape_print_line(to, "Source:       unknown (%s)", err.msg);
        return;
    }
    client_set_timeout(c, REQUEST_MS);
    json_array_foreach(nodes, i, node)
    {
        const char *hostname = js_str(node, "Description.Hostname");

        if (!js_is(node, "Status.State", "ready"))
            add(&all, "unknown", "not ready", hostname, NULL);
        else if (sw_mono_ns() > deadline_ns)
            add(&all, "unknown", "not asked, because the others took too long", hostname, NULL);
        else
            add_node(&all, cli, js_str(node, "ID"), hostname);
    }
    client_set_timeout(c, 0);
    print_ways(&all, to);
}
