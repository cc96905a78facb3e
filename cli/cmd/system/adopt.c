/* SPDX-License-Identifier: Apache-2.0
 * adopt.c - options, confirmation and summary of "swarm adopt". */
#include "cli/cmd/system/system.h"

#include "cli/adopt/adopt.h"
#include "cli/cmd/common.h"
#include "cli/cmd/service/service.h"

#define DOCKER_SOCKET "unix:///var/run/docker.sock"

const struct option adopt_flags[] = {
    OPTION_BOOL("dry-run", 0, "Only show the plan"),
    { "from", 0, OPT_STRING, NULL, "Docker daemon socket to copy from", DOCKER_SOCKET, NULL,
      false },
    OPTION_BOOL("no-start", 0, "Do not start containers and services (a later run starts them)"),
    OPTION_BOOL("stop", 0,
                "Stop the workloads in Docker, copy their data again and start them here"),
    OPTION_BOOL("yes", 'y', "Do not prompt for confirmation"),
    OPTION_END,
};

const char adopt_more[] =
    "Copies images, volumes, networks and containers from Docker. On a swarm manager\n"
    "it also copies configs, services and stacks. NAME selects one of these or a\n"
    "compose project, together with everything that it depends on.\n"
    "\n"
    "Workloads that are running in Docker are only prepared. They are started by the\n"
    "first run after they have stopped in Docker. Nothing is removed from Docker.";

static int print_summary(struct adopt_count n, bool stop)
{
    printf("\n%zu adopted, %zu prepared, %zu failed.\n", n.final, n.drafts, n.failed);
    if (n.active > 0 && n.failed > 0)
        printf("%sFix the failures and run this again, or name the objects to adopt.\n",
               stop ? "Nothing was stopped in Docker, because there were failures.\n" : "");
    else if (n.active > 0)
        printf("Docker's running workloads have not been started here. To switch over, run this "
               "again with --stop.\n");
    else if (n.drafts > 0)
        printf("A later run completes the prepared objects once Docker no longer uses them.\n");
    return n.failed > 0;
}

/* The second phase of --stop: stop the workloads in dockerd and make the final copies. */
static int switch_over(struct adopt *prepared, const struct adopt_options *o, struct sw_err *err)
{
    SW_CLEANUP(adopt_free_ptr) struct adopt *a = NULL;
    struct adopt_count n;

    if (adopt_stop(prepared, err) < 0 || adopt_plan(&a, o, err) < 0)
        return err->code;
    adopt_apply(a);
    n = adopt_count(a);
    n.final += adopt_count(prepared).final;
    return print_summary(n, false);
}

int adopt_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const struct client_options from = { .host = args_set(args, "from") ? args_str(args, "from")
                                                                        : DOCKER_SOCKET,
                                         .product = "docker" };
    SW_CLEANUP(client_free_ptr) struct client *there = NULL;
    SW_CLEANUP(adopt_free_ptr) struct adopt *a = NULL;
    struct adopt_options o = { .names = &args->pos, .no_start = args_bool(args, "no-start") };
    bool stop = args_bool(args, "stop");
    json_auto_t *info = NULL;
    struct adopt_count n;

    if (cli_client(cli, &o.here, err) < 0 || client_new(&there, &from, err) < 0)
        return err->code;
    o.there = there;
    if (adopt_plan(&a, &o, err) < 0)
        return err->code;
    adopt_show(a);
    n = adopt_count(a);
    if (stop && n.active > 0 && n.failed == 0)
        printf("The running workloads will then be stopped in Docker and copied again%s.\n"
               "To undo this, use 'docker start' and 'docker service rollback'.\n\n",
               o.no_start ? "" : ", and will start here");
    if (n.final + n.drafts == 0)
        printf("There is nothing to copy.\n");
    if (n.final + n.drafts == 0 || args_bool(args, "dry-run"))
        return n.failed > 0;
    if (cli_get(cli, "/info", &info, err) < 0 || service_check_deploy(cli, info, err) < 0)
        return err->code;
    if (!args_bool(args, "yes") && !cmd_confirm("Go ahead?"))
        return sw_err_set(err, SW_E_CANCELED,
                          "nothing was done; use --yes to skip the confirmation");
    adopt_apply(a);
    n = adopt_count(a);
    return stop && n.active > 0 && n.failed == 0 ? switch_over(a, &o, err) : print_summary(n, stop);
}
