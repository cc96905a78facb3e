/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/swarm/node.h"

#include <string.h>

#include "cli/client/ssh.h"
#include "cli/cmd/swarm/node_login.h"
#include "cli/provision/account.h"
#include "cli/provision/destination.h"
#include "cli/render/escape.h"

#define KEY_FILE_MAX 65536

const struct option node_grant_options[] = {
    SETUP_LOGIN_OPTIONS,
    OPTION_BOOL("all", 0, "Grant access to all nodes"),
    { "key", 0, OPT_STRING, "file", "The person's public SSH keys (\"-\" for STDIN)", NULL, NULL,
      false },
    OPTION_STRING("ssh-user", 0, "Log in to every node as this user"),
    OPTION_END,
};

const struct option node_revoke_options[] = {
    SETUP_LOGIN_OPTIONS,
    OPTION_BOOL("all", 0, "Revoke access to all nodes"),
    OPTION_STRING("ssh-user", 0, "Log in to every node as this user"),
    OPTION_END,
};

const char node_grant_more[] =
    "Adds USER to the group swarm-users, which is equivalent to root access. With --key,\n"
    "it creates the account, which may use sudo without a password, or replaces the keys\n"
    "of one that it has created. Other accounts keep their keys and rules for sudo.";

const char node_revoke_more[] =
    "Removes USER from the group swarm-users, and ends the SSH connections of its clients.\n"
    "An account that 'node grant' has created is also disabled, and all its sessions are\n"
    "ended. Its home directory is kept. If any other account can still use sudo, the\n"
    "command says so and fails.";

struct change {
    struct cli *cli;
    const struct args *args;
    const char *step;
    const char *keys; /* NULL for none */
    size_t absent;    /* the nodes that have no such account */
};

static int change_node(struct change *c, struct setup *s, const char *id, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;
    SW_CLEANUP(machine_free_ptr) struct machine *m = NULL;
    json_auto_t *node = NULL;
    struct facts facts;

    if (cmd_get(c->cli, "/nodes/", id, &node, err) < 0)
        return sw_err_wrap(err, "%s: error", id);
    if (node_login_open(c->cli, c->args, s, node, &m, &facts, err) < 0 ||
        machine_step(m, MACHINE_WORDS(c->step, c->args->pos.v[0], machine_user(m)), c->keys,
                     &output, err) < 0)
        return sw_err_wrap(err, "%s: error", js_str(node, "Description.Hostname"));
    c->absent += strstr(sw_buf_str(&output), "\naccount=absent") != NULL;
    return 0;
}

/* A node that is down must not keep the others from being changed. */
static int change_nodes(struct change *c, struct sw_err *err)
{
    SW_CLEANUP(setup_fini) struct setup s = { 0 };
    SW_CLEANUP(strv_fini) struct strv names = { 0 };
    SW_CLEANUP(strv_fini) struct strv ids = { 0 };
    size_t failed = 0;

    for (size_t i = 1; i < c->args->pos.n; i++)
        strv_add(&names, c->args->pos.v[i]);
    if (names.n == 0 && !args_bool(c->args, "all"))
        return sw_err_set(err, SW_E_INVALID, "name a node after the user, or use --all");
    if (account_check_name(c->args->pos.v[0], err) < 0 || setup_init(&s, c->args, err) < 0 ||
        node_login_select(c->cli, c->args, &names, &ids, err) < 0)
        return err->code;
    for (size_t i = 0; i < ids.n; i++) {
        if (change_node(c, &s, ids.v[i], err) == 0)
            continue;
        escape_print_line(stderr, "%s", err->msg);
        failed++;
    }
    if (failed > 0)
        return sw_err_set(err, SW_E_PRECONDITION, "could not %s access on %zu of %zu nodes",
                          c->step, failed, ids.n);
    if (c->absent == ids.n)
        return sw_err_set(err, SW_E_NOT_FOUND, "nothing was revoked: check the user name");
    return 0;
}

int node_grant_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf file = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *context = NULL;
    SW_CLEANUP(sw_free_ptr) char *login = NULL;
    SW_CLEANUP(sw_free_ptr) char *keys = NULL;

    if (args_set(args, "key") && (cmd_read(args_str(args, "key"), KEY_FILE_MAX, &file, err) < 0 ||
                                  account_parse_keys(&file, &keys, err) < 0))
        return sw_err_wrap(err, "--key");
    if (change_nodes(&(struct change){ cli, args, "grant", keys, 0 }, err) < 0)
        return err->code;
    if (!args_bool(args, "all"))
        return 0;
    context = destination_of_url(cli->host);
    login = destination_with_user(context != NULL ? context : "MANAGER", args->pos.v[0]);
    printf("%s can now create a context:\n"
           "    swarm context create NAME --failover --docker host=ssh://%s" SSH_SWARM_SOCKET "\n",
           args->pos.v[0], login);
    return 0;
}

int node_revoke_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *context = NULL;
    SW_CLEANUP(sw_free_ptr) char *user = NULL;
    struct client *client;

    if (cli_client(cli, &client, err) < 0)
        return err->code;
    /* A node can only compare the name with the login there, which may be another one. */
    context = destination_of_url(cli->host);
    user = destination_user(context);
    if (*user != '\0' && strcmp(user, args->pos.v[0]) == 0)
        return sw_err_set(err, SW_E_INVALID, "%s is your own login, whose access cannot be revoked",
                          user);
    return change_nodes(&(struct change){ cli, args, "revoke", NULL, 0 }, err);
}
