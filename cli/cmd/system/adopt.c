/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/system/adopt.h"

#include "cli/adopt/adopt.h"
#include "cli/cmd/common.h"

#define DOCKERS_SOCKET "unix:///var/run/docker.sock"

const struct option adopt_flags[] = {
    { "dry-run", 0, OPT_BOOL, NULL, "Only show the plan", NULL, NULL, false },
    { "from", 0, OPT_STRING, NULL, "Docker's socket", DOCKERS_SOCKET, NULL, false },
    { "no-start", 0, OPT_BOOL, NULL, "Start nothing here; a later run does", NULL, NULL, false },
    { "stop", 0, OPT_BOOL, NULL,
      "Stop in Docker what runs there, copy its data once more and start it here", NULL, NULL,
      false },
    { "yes", 'y', OPT_BOOL, NULL, "Do not prompt for confirmation", NULL, NULL, false },
    OPTION_END,
};

const char adopt_more[] =
    "Copies images, volumes, networks and containers, and from a swarm manager also\n"
    "configs, services and stacks. NAME is one of these or a compose project; what it\n"
    "needs comes along. What runs in Docker is prepared here, and is started by the\n"
    "first run after it has stopped there. Nothing is removed from Docker.";

static int conclude(struct adopt_count n, bool stop)
{
    printf("\n%zu adopted, %zu prepared, %zu failed.\n", n.final, n.drafts, n.failed);
    if (n.active > 0 && n.failed > 0)
        printf("%sRun this again when the failures are dealt with, or name what to adopt.\n",
               stop ? "Nothing is stopped in Docker while something fails.\n" : "");
    else if (n.active > 0)
        printf("What runs in Docker does not run here yet. To switch over, run this again with "
               "--stop.\n");
    else if (n.drafts > 0)
        printf("A later run finishes what is prepared, once Docker no longer uses it.\n");
    return n.failed > 0;
}

static int switch_over(struct adopt *prepared, const struct adopt_options *o, struct sw_err *err)
{
    SW_CLEANUP(adopt_free_ptr) struct adopt *a = NULL;
    struct adopt_count n;

    if (adopt_stop(prepared, err) < 0 || adopt_plan(&a, o, err) < 0)
        return err->code;
    adopt_apply(a);
    n = adopt_count(a);
    n.final += adopt_count(prepared).final;
    return conclude(n, false);
}

int adopt_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const struct client_options from = { .host = args_set(args, "from") ? args_str(args, "from")
                                                                        : DOCKERS_SOCKET,
                                         .product = "docker" };
    SW_CLEANUP(client_free_ptr) struct client *there = NULL;
    SW_CLEANUP(adopt_free_ptr) struct adopt *a = NULL;
    struct adopt_options o = { .names = &args->pos, .no_start = args_bool(args, "no-start") };
    bool stop = args_bool(args, "stop");
    struct adopt_count n;

    if (cli_client(cli, &o.here, err) < 0 || client_new(&there, &from, err) < 0)
        return err->code;
    o.there = there;
    if (adopt_plan(&a, &o, err) < 0)
        return err->code;
    adopt_show(a);
    n = adopt_count(a);
    if (stop && n.active > 0 && n.failed == 0)
        printf("Then what still runs in Docker is stopped there and copied once more%s.\n"
               "The way back is 'docker start' and 'docker service rollback'.\n\n",
               o.no_start ? "" : ", and starts here");
    if (n.final + n.drafts == 0)
        printf("There is nothing to copy.\n");
    if (n.final + n.drafts == 0 || args_bool(args, "dry-run"))
        return n.failed > 0;
    if (!args_bool(args, "yes") && !cmd_confirm("Go ahead?"))
        return sw_err_set(err, SW_E_CANCELED, "nothing was done; --yes goes ahead without asking");
    adopt_apply(a);
    n = adopt_count(a);
    return stop && n.active > 0 && n.failed == 0 ? switch_over(a, &o, err) : conclude(n, stop);
}
