/* SPDX-License-Identifier: Apache-2.0
 * init_remote.c - the first manager of "init HOST..." and "snapshot restore": prepare the machine, and select a
 * context for it. */
#include <assert.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/base/text.h"
#include "cli/client/config.h"
#include "cli/client/context.h"
#include "cli/client/poll.h"
#include "cli/client/ssh.h"
#include "cli/cmd/endpoint.h"
#include "cli/cmd/swarm/setup.h"
#include "cli/cmd/system/context_managers.h"
#include "cli/provision/destination.h"
#include "common/base/time.h"
#include "common/base/version.h"

#define CONTEXT_NAME_TRIES 100
#define RECORD_TIMEOUT_NS  (30 * SW_NS_PER_S)

void init_remote_ports(const struct args *args, bool manager, struct strv *ports)
{
    if (args_set(args, "listen-addr"))
        return; /* swarmd chooses the ports, and checks them */
    if (manager)
        strv_add(ports, "2377/tcp");
    strv_add(ports, "7946/tcp");
    if (args_int(args, "data-path-port") == 0)
        strv_add(ports, "4789/udp");
}

static int install(struct setup *s, struct machine *m, const struct facts *facts,
                   const struct args *args, struct sw_err *err)
{
    const struct setup_plan plan = { .version = sw_version, .or_later = true };
    SW_CLEANUP(strv_fini) struct strv ports = { 0 };
    struct sw_err skew;

    /* Only a warning, because this computer's clock may be the wrong one. */
    if (facts_check_clock(facts, sw_now_ns() / SW_NS_PER_S, "this computer", &skew) < 0)
        machine_say(m, "warning: %s", skew.msg);
    init_remote_ports(args, true, &ports);
    if (setup_check(m, facts, &ports, err) < 0 || setup_install_replication(m, args, err) < 0)
        return err->code;
    return setup_install(s, m, facts, &plan, err);
}

/* Docker Desktop, Colima and a rootless dockerd each create a context. The socket may be a link to one that is
 * stopped. On a node, it is a link to swarmd's. */
static bool has_local_engine(void)
{
    json_auto_t *contexts = context_all();
    struct stat st;

    for (size_t i = 0; i < json_array_size(contexts); i++) {
        if (text_prefix(js_str(json_array_get(contexts, i), "Endpoints.docker.Host"), "unix://"))
            return true;
    }
    return lstat("/var/run/docker.sock", &st) == 0;
}

/* A context of the same name that points elsewhere is kept. @out: the name, returned. */
static int select_context(const char *destination, const char *url, char **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *base = destination_context_name(destination);

    for (int n = 1; n <= CONTEXT_NAME_TRIES; n++) {
        SW_CLEANUP(sw_free_ptr)
        char *name = n == 1 ? cli_strdup(base) : cli_printf("%s-%d", base, n);
        json_auto_t *meta = NULL;

        if (context_load(name, &meta, err) == SW_E_NOT_FOUND) {
            meta = json_pack("{s:s,s:{},s:{s:{s:s,s:b}}}", "Name", name, "Metadata", "Endpoints",
                             "docker", "Host", url, "SkipTLSVerify", 0);
            if (context_save(meta, err) < 0)
                return err->code;
        }
        if (!js_is(meta, "Endpoints.docker.Host", url))
            continue;
        /* With a local engine, Docker keeps its context. Otherwise a developer's next "docker compose up" would
         * run on the manager. */
        if (config_set_context(name, config_has_own_context() || has_local_engine(), err) < 0)
            return err->code;
        *out = sw_steal(name);
        return 0;
    }
    return sw_err_set(err, SW_E_CONFLICT, "found no free context name that begins with %s", base);
}

/* Points @cli at @destination, so that the remaining steps also test the new context. */
static int use_endpoint(struct cli *cli, const char *destination, struct sw_err *err)
{
    client_free(sw_steal(cli->client));
    endpoint_fini(cli);
    cli->context = cli_strdup(CONTEXT_DEFAULT);
    cli->host = cli_printf("ssh://%s" SSH_SWARM_SOCKET, destination);
    return setup_limit_requests(cli, err);
}

static int prepare(const struct args *args, struct setup *s, struct machine *m,
                   const struct facts *facts, struct sw_err *err)
{
    int membership = facts_may_init(facts, err);

    if (membership < 0)
        return err->code;
    if (membership == FACTS_MEMBER) {
        machine_say(m,
                    "the machine is already a manager; its version and settings are not changed");
        if (setup_install_replication(m, args, err) < 0)
            return err->code;
    } else if (install(s, m, facts, args, err) < 0) {
        return err->code;
    }
    return setup_allow_user(m, err);
}

int init_remote_prepare(struct cli *cli, const struct args *args, struct setup *s,
                        const char *destination, struct machine **out, struct sw_err *err)
{
    struct facts facts;

    if (setup_connect(s, destination, out, &facts, err) < 0 ||
        machine_step(*out, MACHINE_WORDS("check-restic"), NULL, NULL, err) < 0 ||
        prepare(args, s, *out, &facts, err) < 0)
        return err->code;
    return use_endpoint(cli, destination, err);
}

struct recording {
    struct cli *cli;
    const char *context;
};

/* A new manager may cause an election. */
static int try_record(void *arg, struct sw_err *err)
{
    const struct recording *r = arg;

    return context_managers_record(r->cli, r->context, err) < 0 ? poll_request_failed(err) : 0;
}

int init_remote_select(struct cli *cli, const char *destination, char **context, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *url = cli_printf("ssh://%s" SSH_SWARM_SOCKET, destination);
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    struct recording r = { .cli = cli };
    const struct poll_options poll = { .check = try_record,
                                       .arg = &r,
                                       .deadline_ns = poll_deadline(RECORD_TIMEOUT_NS) };

    if (select_context(destination, url, &name, err) < 0)
        return err->code;
    r.context = name;
    if (poll_until(&poll, err) < 0)
        return sw_err_wrap(err, "record the managers in the context");
    if (context != NULL)
        *context = sw_steal(name);
    return 0;
}

/* @context: as for init_remote_select() */
static int wait_and_select(struct cli *cli, const char *destination, const struct node_wait *wait,
                           char **context, struct sw_err *err)
{
    if (setup_label_node(cli, wait->id, destination, &(struct strv){ 0 }, false, err) < 0 ||
        node_wait(cli, wait, err) < 0 || init_remote_select(cli, destination, context, err) < 0)
        return err->code;
    setup_show_manager_ports(cli, wait->id);
    return 0;
}

int init_remote_adopt(struct cli *cli, const struct setup *s, const char *destination,
                      struct machine *m, struct sw_err *err)
{
    struct facts facts;
    const struct node_wait wait = { .machine = m, .id = facts.node, .timeout_ns = s->timeout_ns };

    if (machine_facts(m, &facts, err) < 0 || setup_allow_user(m, err) < 0 ||
        use_endpoint(cli, destination, err) < 0)
        return err->code;
    return wait_and_select(cli, destination, &wait, NULL, err);
}

void init_remote_warn_of_override(void)
{
    const char *variable = endpoint_host_variable();

    if (variable == NULL && cmd_getenv(NULL, "DOCKER_CONTEXT") != NULL)
        variable = "DOCKER_CONTEXT";
    if (variable != NULL)
        fprintf(stderr, "WARNING: %s is set and overrides the context\n", variable);
}

void init_remote_print_docker(const char *context)
{
    SW_CLEANUP(sw_free_ptr) char *selected = config_string("currentContext");

    if (strcmp(selected, context) == 0)
        printf("Docker's client uses it too, so \"docker\" commands now run on the swarm.\n");
    else
        printf("Docker's client keeps its context. For the swarm, use 'docker --context %s'.\n",
               context);
}

void init_remote_print_manager(const struct cli *cli, const char *destination, const char *node,
                               const char *context, bool created)
{
    if (created)
        printf("Swarm initialized: %s (%s) is a manager.\n", destination, node);
    else
        printf("No swarm was created: %s (%s) is already a manager.\n", destination, node);
    printf("The current context is now \"%s\". Add machines with '%s node add USER@HOST'.\n",
           context, cli->program);
    init_remote_print_docker(context);
}

int init_remote_finish(struct cli *cli, const struct setup *s, const char *destination,
                       struct machine *m, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *context = NULL;
    struct facts facts;
    const struct node_wait wait = { .machine = m, .id = facts.node, .timeout_ns = s->timeout_ns };

    if (machine_facts(m, &facts, err) < 0 ||
        wait_and_select(cli, destination, &wait, &context, err) < 0)
        return err->code;
    assert(context != NULL);
    init_remote_print_manager(cli, destination, facts.node, context, true);
    init_remote_warn_of_override();
    return 0;
}
