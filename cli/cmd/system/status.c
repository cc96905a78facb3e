/* SPDX-License-Identifier: Apache-2.0
 *
 * A request that fails is part of the report, so only invalid arguments end the command early. */
#include "cli/cmd/system/system.h"

#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/cmd/common.h"
#include "cli/cmd/endpoint.h"
#include "cli/status/status.h"
#include "common/base/time.h"

#define LOCAL_PING_MS 5000
#define REQUEST_MS    30000 /* longer than the daemon's deadlines; enough to type an SSH password */
#define DEFAULT_LINES 30    /* if the output is not a terminal */

const struct option status_options[] = {
    OPTION_BOOL("all", 'a', "Do not shorten lists and messages"),
    OPTION_INSPECT_FORMAT,
    OPTION_END,
};

const char status_more[] =
    "Shows the nodes and the quorum, the services and routes that are not as\n"
    "specified, how each volume is protected, and the problems with their remedies.\n"
    "Without a leader, it shows what this manager last knew. To test the machines and\n"
    "the network between them, use \"swarm doctor\".\n"
    "\n"
    "Exit status: 0 if there is no problem, 1 if there is one or a service is failing,\n"
    "and 2 if none is known but something could not be found out.";

static int get(struct client *c, const char *path, struct status_response *r)
{
    struct sw_err err;

    r->error = client_call(c, "GET", path, NULL, &r->body, &err) < 0 ? err : (struct sw_err){ 0 };
    return r->error.code;
}

static void collect(struct client *c, bool is_local, struct status_responses *r)
{
    client_set_timeout(c, is_local ? LOCAL_PING_MS : REQUEST_MS);
    if (client_negotiate(c, &r->info.error) < 0)
        return;
    client_set_timeout(c, REQUEST_MS);
    if (get(c, "/status", &r->summary) < 0) {
        if (get(c, "/info", &r->info) < 0 || !js_bool(r->info.body, "Swarm.ControlAvailable"))
            return;
        /* The leader may have been lost during the request. The manager then answers by itself. */
        (void)get(c, "/status", &r->summary);
    }
    (void)get(c, "/problems", &r->problems);
}

static void responses_fini(struct status_responses *r)
{
    json_decref(r->summary.body);
    json_decref(r->problems.body);
    json_decref(r->info.body);
}

static size_t screen_lines(void)
{
    struct winsize size;

    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) < 0 || size.ws_row == 0)
        return DEFAULT_LINES;
    return size.ws_row - 1u; /* the shell's prompt follows */
}

int status_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(responses_fini) struct status_responses responses = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    const char *format = args_str(args, "format");
    json_auto_t *report = NULL;
    struct client *c = NULL;

    if (cli_client(cli, &c, err) < 0)
        return err->code;
    collect(c, text_prefix(cli->host, "unix://"), &responses);
    responses.has_no_endpoint = endpoint_is_missing(cli);
    report = status_report(&responses);
    if (format[0] == '\0' || strcmp(format, "text") == 0) {
        status_print(&out, report, args_bool(args, "all"), screen_lines(), sw_now_ns());
        fputs(sw_buf_str(&out), stdout);
    } else if (system_format(format, report, err) < 0) {
        return err->code;
    }
    return (int)status_result(report);
}
