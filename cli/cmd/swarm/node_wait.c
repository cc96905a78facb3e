/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/poll.h"
#include "cli/cmd/swarm/setup.h"
#include "cli/provision/rollout.h"
#include "common/base/time.h"

#define EMPTY_PINGS 3 /* a new node may not have received its list of peers yet */

/* The daemon that is asked may be the one that is being installed or restarted, so every error is
 * retried until the user's timeout. */
struct waiting {
    struct cli *cli;
    const struct node_wait *node;
    int64_t deadline_ns;
    json_t **nodes;       /* for list_nodes() */
    bool manager;         /* set by check_node() */
    unsigned empty;       /* reports without a peer */
    struct sw_buf *paths; /* the sentence of check_paths() */
    int (*check)(struct waiting *w, struct sw_err *err);
};

static int retry_any_error(void *arg, struct sw_err *err)
{
    struct waiting *w = arg;

    return w->check(w, err) < 0 ? POLL_PENDING : 0;
}

/* @what: the start of the error message, or NULL. */
static int wait_for(struct waiting *w, int (*check)(struct waiting *w, struct sw_err *err),
                    const char *what, struct sw_err *err)
{
    const struct poll_options poll = { .check = retry_any_error,
                                       .arg = w,
                                       .deadline_ns = w->deadline_ns };
    char duration[SW_DURATION_MAX];

    w->check = check;
    if (poll_until(&poll, err) == 0)
        return 0;
    if (what == NULL)
        return err->code;
    sw_duration_format(w->node->timeout_ns, duration);
    return sw_err_wrap(err, "%s after %s", what, duration);
}

static int list_nodes(struct waiting *w, struct sw_err *err)
{
    return cli_get(w->cli, "/nodes", w->nodes, err);
}

int node_wait_list(struct cli *cli, int64_t timeout_ns, json_t **out, struct sw_err *err)
{
    struct waiting w = { .cli = cli, .deadline_ns = sw_mono_ns() + timeout_ns, .nodes = out };

    return wait_for(&w, list_nodes, NULL, err);
}

static int check_node(struct waiting *w, struct sw_err *err)
{
    json_auto_t *node = NULL;

    if (cmd_get(w->cli, "/nodes/", w->node->id, &node, err) < 0)
        return err->code;
    w->manager = js_get(node, "ManagerStatus") != NULL;
    return rollout_check_node(node, w->node->version, err);
}

static int check_paths(struct waiting *w, struct sw_err *err)
{
    json_auto_t *report = NULL;
    json_auto_t *nodes = NULL;
    size_t reached = 0;

    if (cli_get(w->cli, "/nodes", &nodes, err) < 0 ||
        cmd_call(w->cli, "POST /nodes/{}/ping", w->node->id, NULL, &report, err) < 0 ||
        rollout_check_paths(report, nodes, w->node->all_paths, &reached, err) < 0)
        return err->code;
    if (js_len(report, "Paths") == 0 && json_array_size(nodes) > 1 && ++w->empty < EMPTY_PINGS)
        return sw_err_set(err, SW_E_UNAVAILABLE, "the node has not received its peers");
    if (reached > 0)
        sw_buf_printf(w->paths, "the data path reaches %zu other node%s", reached,
                      reached == 1 ? "" : "s");
    else
        sw_buf_puts(w->paths, "the data path is running and has no peer to probe");
    return 0;
}

int node_wait_paths(struct cli *cli, const char *id, int64_t timeout_ns, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf paths = SW_BUF_INIT;
    const struct node_wait node = { .id = id, .timeout_ns = timeout_ns };
    struct waiting w = {
        .cli = cli, .node = &node, .deadline_ns = sw_mono_ns() + timeout_ns, .paths = &paths
    };

    return wait_for(&w, check_paths, "the data path does not work", err);
}

int node_wait(struct cli *cli, const struct node_wait *node, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf paths = SW_BUF_INIT;
    struct waiting w = {
        .cli = cli, .node = node, .deadline_ns = sw_mono_ns() + node->timeout_ns, .paths = &paths
    };

    machine_say(node->machine, "waiting until the node is Ready");
    if (wait_for(&w, check_node, "the node is not working", err) < 0)
        return err->code;
    /* After an upgrade, the leader may still be hearing from the previous manager process. */
    if (w.manager &&
        machine_step(node->machine, MACHINE_WORDS("wait-manager"), NULL, NULL, err) < 0)
        return err->code;
    if (wait_for(&w, check_paths, "the data path does not work", err) < 0)
        return err->code;
    machine_say(node->machine, "%s", sw_buf_str(&paths));
    return wait_for(&w, check_node, "the node is not working", err);
}
