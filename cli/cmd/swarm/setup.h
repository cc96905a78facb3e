/* SPDX-License-Identifier: Apache-2.0
 * setup.h - the commands that install swarmd over SSH: "init HOST...", "node add" and "node upgrade".
 *
 * Their errors begin with the machine's name. Each can be repeated after a failure, because it
 * decides what to do from the machine's state and keeps none of its own. */
#ifndef SWARM_CLI_CMD_SWARM_SETUP_H
#define SWARM_CLI_CMD_SWARM_SETUP_H

#include "cli/cmd/common.h"
#include "cli/provision/release.h"
#include "cli/provision/source.h"

/* clang-format off */
#define SETUP_LOGIN_OPTIONS \
    OPTION_BOOL("accept-host-key", 0, "Trust and record the SSH key of a host that is not yet known"), \
    { "sudo-password-file", 0, OPT_STRING, "file", "Read the password for sudo from a file (\"-\" for STDIN)", NULL, NULL, false }
#define SETUP_OPTIONS \
    SETUP_LOGIN_OPTIONS, \
    { "release", 0, OPT_STRING, "url", "Release directory to install from, instead of the one that this client came from", NULL, NULL, false }, \
    { "release-key", 0, OPT_STRING, "file", "OpenPGP public key that signed the release directory", NULL, NULL, false }, \
    { "timeout", 0, OPT_DURATION, NULL, "How long to wait for a node to become Ready (ns|us|ms|s|m|h)", "2m0s", NULL, false }
#define SETUP_OPTION_PACKAGE \
    { "package", 0, OPT_LIST, "path", "Package to install, or a directory with one for each architecture", NULL, NULL, false }, \
    OPTION_BOOL("replication", 0, "Also install DRBD, which replicated volumes need")
/* clang-format on */

struct setup { /* initialize with {0} */
    struct login login;
    struct strv packages; /* the files that the user has named */
    struct release release;
    int64_t timeout_ns;
};

/** setup_init() - read the options above. Return: 0; SW_E_INVALID; -errno. */
[[nodiscard]] int setup_init(struct setup *s, const struct args *args, struct sw_err *err);
void setup_fini(struct setup *s); /* usable with SW_CLEANUP() */

/** setup_read_destinations() - append the operands to @destinations, and allow enough file descriptors for a login
 * to each. Return: 0; SW_E_INVALID if one is malformed or repeated. */
[[nodiscard]] int setup_read_destinations(const struct args *args, struct strv *destinations,
                                          struct sw_err *err);

/** setup_connect() - log in to @destination as root, and show what kind of machine it is.
 * @out: returned; release with machine_free()
 * Return: as machine_open(), machine_become_root() and machine_facts(). */
[[nodiscard]] int setup_connect(struct setup *s, const char *destination, struct machine **out,
                                struct facts *facts, struct sw_err *err);

/** setup_check() - check the system of a machine that is in no swarm.
 * @ports: borrowed; those that must be free, such as "7946/tcp"
 * Return: as machine_step(). */
[[nodiscard]] int setup_check(struct machine *m, const struct facts *facts,
                              const struct strv *ports, struct sw_err *err);

/** setup_check_package() - check that what --package or --release names can be used on the machine.
 * Return: 0; SW_E_PRECONDITION; SW_E_NOT_FOUND. */
[[nodiscard]] int setup_check_package(const struct setup *s, const struct facts *facts,
                                      struct sw_err *err);

/** setup_print_failures() - print the errors among @results, which has an element for each of @names.
 * Return: their number. */
size_t setup_print_failures(const struct strv *names, const struct sw_err *results);

struct setup_plan {
    const char *version;       /* to install if the user has named no package or release */
    bool or_later;             /* a release with a later version is also accepted */
    const char *manager_login; /* the SSH destination of a manager; may be NULL */
    const json_t *nodes;       /* of the swarm that it will join; NULL for a new one */
};

/** setup_install() - install swarmd, unless it is there and no package or release was named, and
 * start it. Return: as skew_check_package(), release_check(), source_find() and machine_step(). */
[[nodiscard]] int setup_install(struct setup *s, struct machine *m, const struct facts *facts,
                                const struct setup_plan *plan, struct sw_err *err);

/** setup_install_replication() - with --replication, install DRBD's tools and kernel module.
 * Return: as machine_step(). */
[[nodiscard]] int setup_install_replication(struct machine *m, const struct args *args,
                                            struct sw_err *err);

/** setup_allow_user() - let the user who is logged in to @m use its API socket.
 * Return: as machine_step(). */
[[nodiscard]] int setup_allow_user(struct machine *m, struct sw_err *err);

/** setup_allow_user_or_warn() - the same for a further manager, whose API the command itself does not
 * need. */
void setup_allow_user_or_warn(struct machine *m);

/** setup_node_in_use() - the node of the daemon that the client uses now. @out: returned, release with json_decref().
 * Return: 0; the API's error. */
[[nodiscard]] int setup_node_in_use(struct cli *cli, json_t **out, struct sw_err *err);

/** setup_label_node() - record @destination (may be NULL) on the node @id as destination_to_record() decides, and
 * set @labels ("key=value").
 * @promote: also make it a manager
 * Return: 0; the API's error. */
[[nodiscard]] int setup_label_node(struct cli *cli, const char *id, const char *destination,
                                   const struct strv *labels, bool promote, struct sw_err *err);

/** setup_limit_requests() - connect to the daemon, and give every later request a timeout.
 * Return: as client_negotiate(). */
[[nodiscard]] int setup_limit_requests(struct cli *cli, struct sw_err *err);

/* setup_firewall.c. Both only print advice, on standard error, and ignore errors. */

/** setup_show_manager_ports() - if the manager @id has a firewall, show the commands that let other
 * nodes reach it. */
void setup_show_manager_ports(struct cli *cli, const char *id);

/** setup_show_blocked_ports() - test the ports between the node @id and its peers as "doctor" does,
 * and show the commands that open the blocked ones. */
void setup_show_blocked_ports(struct cli *cli, const char *id);

/* node_wait.c. All retry after API errors, because a manager may be restarting. */

struct node_wait {
    struct machine *machine;
    const char *id;
    const char *version; /* that the node must report; NULL for any */
    bool all_paths;      /* see rollout_check_paths() */
    int64_t timeout_ns;
};

/** node_wait() - wait until the node is Ready, its manager answers if it has one, and its data path
 * works. Return: 0; SW_E_DEADLINE with the last reason why not. */
[[nodiscard]] int node_wait(struct cli *cli, const struct node_wait *node, struct sw_err *err);

/** node_wait_paths() - wait until the data path of the node @id reaches another node, if it has one
 * to probe. Prints nothing. Return: as node_wait(). */
[[nodiscard]] int node_wait_paths(struct cli *cli, const char *id, int64_t timeout_ns,
                                  struct sw_err *err);

/** node_wait_list() - GET /nodes. @out: returned, release with json_decref().
 * Return: 0; the API's last error. */
[[nodiscard]] int node_wait_list(struct cli *cli, int64_t timeout_ns, json_t **out,
                                 struct sw_err *err);

/* Parts of the commands, for "snapshot restore". Return: 0; the error of the step that failed. */

/** init_remote_prepare() - install swarmd unless the machine is a manager, and point @cli at it.
 * Nothing is installed if the machine's restic is too old.
 * @out: returned, also after an error; release with machine_free() after the last request */
[[nodiscard]] int init_remote_prepare(struct cli *cli, const struct args *args, struct setup *s,
                                      const char *destination, struct machine **out,
                                      struct sw_err *err);
/** init_remote_finish() - the machine has become a manager: wait for it, and select a context for it. */
[[nodiscard]] int init_remote_finish(struct cli *cli, const struct setup *s,
                                     const char *destination, struct machine *m,
                                     struct sw_err *err);
/** init_remote_select() - select the context for the manager @destination, at which @cli points,
 * and record all present managers in it. The context is created if there is none.
 * @context: may be NULL; its name, returned on success only, release with sw_free() */
[[nodiscard]] int init_remote_select(struct cli *cli, const char *destination, char **context,
                                     struct sw_err *err);
/** node_add_machines() - "node add" for the parsed @destinations.
 * @logins: NULL to log out of each machine when it is added. Otherwise it has an element for each
 *          destination: returned, also after an error; release each with machine_free() */
[[nodiscard]] int node_add_machines(struct cli *cli, const struct args *args, struct setup *s,
                                    const struct strv *destinations, struct machine **logins,
                                    struct sw_err *err);

/* Parts of the commands, for "init HOST...". Return: as above. */

/** init_remote_ports() - append the ports that must be free, for setup_check(). */
void init_remote_ports(const struct args *args, bool manager, struct strv *ports);
/** init_remote_adopt() - point @cli at the manager @m, wait for it, and select a context for it. */
[[nodiscard]] int init_remote_adopt(struct cli *cli, const struct setup *s, const char *destination,
                                    struct machine *m, struct sw_err *err);
/** init_remote_print_manager() - print the result for the manager @destination, whose ID is @node. */
void init_remote_print_manager(const struct cli *cli, const char *destination, const char *node,
                               const char *context, bool created);
/** init_remote_print_docker() - say whether Docker's client also uses the selected @context. */
void init_remote_print_docker(const char *context);
/** init_remote_warn_of_override() - warn if a variable takes precedence over the selected context. */
void init_remote_warn_of_override(void);

struct node_join { /* all borrowed */
    const char *destination;
    struct machine *machine; /* it runs swarmd */
    bool manager;
    const struct strv *options; /* for "swarm join" on the machine */
};
/** node_add_installed() - join the machine unless it is a member, and wait until the node works. */
[[nodiscard]] int node_add_installed(struct cli *cli, struct setup *s, const struct node_join *how,
                                     struct sw_err *err);

/** init_summary_print() - say what the cluster is not protected against yet, the commands for that, and
 * the DNS records to create.
 * @nodes: from node_programs_list() */
void init_summary_print(struct cli *cli, const json_t *nodes);

/* The commands; see struct command. */

/** init_hosts_run() - "init HOST...". @forwarded: the options for "swarm init" on the first machine. */
[[nodiscard]] int init_hosts_run(struct cli *cli, const struct args *args,
                                 const struct strv *forwarded, struct sw_err *err);
[[nodiscard]] int node_add_run(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int node_upgrade_run(struct cli *cli, const struct args *args, struct sw_err *err);
extern const struct option node_add_options[];
extern const struct option node_upgrade_options[];
extern const char init_hosts_more[];
extern const char node_add_more[];
extern const char node_upgrade_more[];

#endif
