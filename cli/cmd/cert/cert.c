/* SPDX-License-Identifier: Apache-2.0
 * cert.c - "swarm cert": the TLS certificates of routes. */
#include <string.h>
#include <strings.h>

#include "cli/client/poll.h"
#include "cli/cmd/cert/files.h"
#include "cli/cmd/common.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define CA_POLL_MS    100
#define CA_TIMEOUT_NS (30 * SW_NS_PER_S)

static const struct table_column columns[] = {
    { "Name", "NAME" },
    { "Source", "SOURCE" },
    { "Issuer", "ISSUER" },
    { "State", "STATE" },
    { "NotAfter", "EXPIRES" },
    { "Problem", "PROBLEM" },
    { "RenewAt", "RENEWAL" },
    { "NextAttemptAt", "NEXT ATTEMPT" },
    { "LastError", "LAST ERROR" },
    { "Fingerprint", "FINGERPRINT" },
    { "Wildcard", "WILDCARD" },
};
static const struct table table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.Name}}\t{{.Source}}\t{{.Issuer}}\t{{.State}}\t{{.NotAfter}}\t{{.Problem}}",
    "Name",
};

static json_t *row_of(const json_t *certificate, bool full)
{
    json_t *row = json_object();

    (void)full;
    for (size_t k = 0; k < SW_ARRAY_LEN(columns); k++)
        js_put(row, columns[k].field, js_str(certificate, columns[k].field));
    return row;
}

static int cert_ls(struct cli *cli, const struct args *args, struct sw_err *err)
{
    static const struct cmd_listing listing = { "/certificates", &table, row_of, "Name", NULL };

    return cmd_ls(cli, args, &listing, err);
}

static int cert_add(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf pem = SW_BUF_INIT;
    json_auto_t *body = json_object();
    json_auto_t *added = NULL;

    for (size_t i = 0; i < args->pos.n; i++) {
        if (cert_file_read_pem(args->pos.v[i], &pem, err) < 0)
            return err->code;
    }
    js_put(body, "PEM", sw_buf_str(&pem));
    if (cli_call(cli, "POST", "/certificates/create", body, &added, err) < 0)
        return err->code;
    for (size_t i = 0; i < js_len(added, "Names"); i++)
        printf("%s\n", js_text(json_array_get(js_get(added, "Names"), i)));
    (void)fflush(stdout);
    cmd_warnings(added);
    return 0;
}

static int call_one(struct cli *cli, const char *route, const char *name, struct sw_err *err)
{
    if (cmd_call(cli, route, name, NULL, NULL, err) < 0)
        return err->code;
    printf("%s\n", name);
    return 0;
}

/* Return: the fingerprint of the added certificate of the listed name @c, or "". */
static const char *added_fingerprint(const json_t *c)
{
    return js_is(c, "Source", "added") ? js_str(c, "Fingerprint") : "";
}

static void warn_of_other_names(const json_t *certificates, const char *name)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf others = SW_BUF_INIT;
    const char *removed = "";
    const json_t *c;
    size_t i;

    json_array_foreach(certificates, i, c)
    {
        if (strcasecmp(js_str(c, "Name"), name) == 0)
            removed = added_fingerprint(c);
    }
    if (removed[0] == '\0')
        return;
    json_array_foreach(certificates, i, c)
    {
        if (strcmp(added_fingerprint(c), removed) == 0 && strcasecmp(js_str(c, "Name"), name) != 0)
            sw_buf_printf(&others, "%s%s", others.len > 0 ? ", " : "", js_str(c, "Name"));
    }
    (void)fflush(stdout);
    if (others.len > 0)
        fprintf(stderr, "WARNING: The certificate was also removed from %s.\n",
                sw_buf_str(&others));
}

static int remove_one(struct cli *cli, const struct args *args, const char *name,
                      struct sw_err *err)
{
    json_auto_t *before = NULL;

    (void)args;
    if (cli_get(cli, "/certificates", &before, err) < 0 ||
        call_one(cli, "DELETE /certificates/{}", name, err) < 0)
        return err->code;
    warn_of_other_names(before, name);
    return 0;
}

static int renew_one(struct cli *cli, const struct args *args, const char *name, struct sw_err *err)
{
    (void)args;
    return call_one(cli, "POST /certificates/{}/renew", name, err);
}

static int print_ca(const json_t *ca, struct sw_err *err)
{
    if (js_str(ca, "Certificate")[0] == '\0') {
        (void)sw_err_set(err, SW_E_DEADLINE, "the leader has not created the CA yet");
        return POLL_PENDING;
    }
    printf("%s", js_str(ca, "Certificate"));
    return 0;
}

static int check_ca(void *cli, struct sw_err *err)
{
    json_auto_t *ca = NULL;

    return cli_get(cli, "/certificates/ca", &ca, err) < 0 ? poll_request_failed(err)
                                                          : print_ca(ca, err);
}

static int cert_ca(struct cli *cli, const struct args *args, struct sw_err *err)
{
    struct poll_options poll = { .check = check_ca, .arg = cli, .interval_ms = CA_POLL_MS };
    json_auto_t *ca = NULL;

    /* This is mostly a plain read, which works without a leader and fails at once without a daemon. */
    if (args_bool(args, "rotate") ? cmd_post(cli, "/certificates/ca/rotate", NULL, err) < 0
                                  : cli_get(cli, "/certificates/ca", &ca, err) < 0)
        return err->code;
    if (print_ca(ca, err) == 0)
        return 0;
    poll.client = cli->client;
    poll.deadline_ns = poll_deadline(CA_TIMEOUT_NS);
    return poll_until(&poll, err);
}

static const struct option ca_options[] = {
    OPTION_BOOL("rotate", 0, "Replace the CA and its certificates first"),
    OPTION_END,
};

const struct command cmd_cert[] = {
    { .name = "add",
      .usage = "FILE|- [FILE...]",
      .summary = "Add a certificate, its chain and its private key from PEM files",
      .run = cert_add },
    { .name = "ca",
      .usage = "[OPTIONS]",
      .summary = "Print the root certificate of the cluster's CA for HTTPS",
      .options = ca_options,
      .run = cert_ca },
    { .name = "ls",
      .aliases = "list",
      .usage = "[OPTIONS]",
      .summary = "List certificates",
      .options = cmd_names_options,
      .run = cert_ls },
    { .name = "renew",
      .usage = "CERTIFICATE [CERTIFICATE...]",
      .summary = "Start to renew certificates now, or retry after a failure",
      .run_each = renew_one },
    { .name = "rm",
      .aliases = "remove",
      .usage = "CERTIFICATE [CERTIFICATE...]",
      .summary = "Remove unused certificates, or added ones once they have a replacement",
      .run_each = remove_one },
    { .name = NULL },
};
