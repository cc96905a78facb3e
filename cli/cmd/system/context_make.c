/* SPDX-License-Identifier: Apache-2.0
 * context_make.c - "context create" and "context update", including the --docker option. */
#include <stdio.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/client/context.h"
#include "cli/cmd/common.h"
#include "cli/cmd/system/context.h"
#include "cli/cmd/system/context_managers.h"
#include "common/base/macro.h"

static int check_pairs(const char *value, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv pairs = { 0 };

    if (text_csv(value, &pairs, err) < 0)
        return err->code;
    if (pairs.n == 0)
        strv_add(&pairs, "");
    for (size_t i = 0; i < pairs.n; i++)
        if (strchr(pairs.v[i], '=') == NULL)
            return sw_err_set(err, SW_E_INVALID, "%s must be formatted as key=value", pairs.v[i]);
    return 0;
}

#define OPTION_DESCRIPTION OPTION_STRING("description", 0, "Description of the context")
#define OPTION_DOCKER                                                                              \
    {                                                                                              \
        "docker", 0, OPT_LIST, "stringToString", "set the docker endpoint", "[]", check_pairs,     \
            false                                                                                  \
    }
#define OPTION_FAILOVER                                                                            \
    OPTION_BOOL("failover", 0,                                                                     \
                "Learn and check the cluster's managers, and use another one if the host fails")

const struct option context_create_options[] = {
    OPTION_DESCRIPTION, OPTION_DOCKER,
    OPTION_FAILOVER,    OPTION_STRING("from", 0, "create context from a named context"),
    OPTION_END,
};
const struct option context_update_options[] = { OPTION_DESCRIPTION, OPTION_DOCKER, OPTION_FAILOVER,
                                                 OPTION_END };

static int copy_endpoint(const struct cli *cli, struct bundle *b, const char *from,
                         struct sw_err *err)
{
    json_auto_t *meta = NULL;

    if (context_meta(cli, from, &meta, err) < 0)
        return err->code;
    js_set(b->meta, "Endpoints.docker", json_incref(js_get(meta, "Endpoints.docker")));
    return 0;
}

static int take_pair(const struct cli *cli, struct bundle *b, const char *key, const char *value,
                     struct sw_err *err)
{
    static const char *const files[] = { "ca", "cert", "key" };
    SW_CLEANUP(sw_buf_fini) struct sw_buf content = SW_BUF_INIT;
    bool skip = false;

    if (strcmp(key, "host") == 0) {
        js_set_str(b->meta, "Endpoints.docker.Host", value);
        return 0;
    }
    if (strcmp(key, "from") == 0)
        return copy_endpoint(cli, b, value, err);
    if (strcmp(key, "skip-tls-verify") == 0) {
        if (text_bool(value, &skip, err) < 0)
            return sw_err_wrap(err, "skip-tls-verify");
        js_set_bool(b->meta, "Endpoints.docker.SkipTLSVerify", skip);
        return 0;
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(files); i++) {
        SW_CLEANUP(sw_free_ptr) char *name = cli_printf("%s.pem", files[i]);

        if (strcmp(key, files[i]) != 0)
            continue;
        if (*value != '\0' && cmd_read(value, 1u << 20, &content, err) < 0)
            return err->code;
        if (*value != '\0')
            bundle_add(b, "docker", name, &content);
        return 0;
    }
    return sw_err_set(err, SW_E_INVALID, "unrecognized config key: %s", key);
}

/* Replaces the Docker endpoint of @b with the one that --docker describes. */
static int take_endpoint(const struct cli *cli, const struct args *args, struct bundle *b,
                         struct sw_err *err)
{
    const struct strv *given = args_list(args, "docker");

    js_set(b->meta, "Endpoints.docker", json_pack("{s:s,s:b}", "Host", "", "SkipTLSVerify", 0));
    for (size_t i = 0; i < given->n; i++) {
        SW_CLEANUP(strv_fini) struct strv pairs = { 0 };

        (void)text_csv(given->v[i], &pairs, err); /* validated by check_pairs() */
        for (size_t k = 0; k < pairs.n; k++) {
            SW_CLEANUP(sw_free_ptr) char *key = NULL;
            const char *value = text_cut(pairs.v[k], '=', &key);

            if (take_pair(cli, b, key, value, err) < 0)
                return sw_err_wrap(err, "unable to create docker endpoint config");
        }
    }
    return 0;
}

static int apply_failover(const struct cli *cli, const struct args *args, const char *name,
                          struct sw_err *err)
{
    if (!args_set(args, "failover"))
        return 0;
    return args_bool(args, "failover") ? context_managers_enable(cli, name, err)
                                       : context_managers_disable(name, err);
}

static void print_done(const char *name, const char *what)
{
    puts(name);
    (void)fflush(stdout);
    fprintf(stderr, "Successfully %s context \"%s\"\n", what, name);
}

int context_run_create(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(bundle_fini) struct bundle b = { 0 };
    const char *from = args_str(args, "from");
    const char *name = args->pos.v[0];
    json_auto_t *there = NULL;
    int r;

    if (context_check_name(name, err) < 0)
        return err->code;
    if (context_load(name, &there, err) != SW_E_NOT_FOUND)
        return sw_err_set(err, SW_E_CONFLICT, "context \"%s\" already exists", name);
    if (*from != '\0' && args_set(args, "docker"))
        return sw_err_set(err, SW_E_INVALID, "cannot use --docker flag when --from is set");
    if (args_set(args, "docker")) {
        b.meta = json_pack("{s:s,s:{},s:{}}", "Name", name, "Metadata", "Endpoints");
        r = take_endpoint(cli, args, &b, err);
    } else {
        r = bundle_load(cli, *from != '\0' ? from : cli->context, &b, err);
    }
    if (r < 0)
        return r;
    if (*args_str(args, "description") != '\0')
        js_set_str(b.meta, "Metadata.Description", args_str(args, "description"));
    if (bundle_save(&b, name, err) < 0)
        return err->code;
    if (apply_failover(cli, args, name, err) < 0) {
        (void)context_remove(name, &(struct sw_err){ 0 });
        return err->code;
    }
    print_done(name, "created");
    return 0;
}

int context_run_update(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(bundle_fini) struct bundle b = { 0 };
    const char *name = args->pos.v[0];

    if (context_check_name(name, err) < 0 || context_load(name, &b.meta, err) < 0)
        return err->code;
    if (*args_str(args, "description") != '\0')
        js_set_str(b.meta, "Metadata.Description", args_str(args, "description"));
    if (args_set(args, "docker") && take_endpoint(cli, args, &b, err) < 0)
        return err->code;
    if (context_save(b.meta, err) < 0 ||
        (args_set(args, "docker") && context_tls_remove(name, "docker", err) < 0))
        return err->code;
    for (size_t i = 0; i < b.n; i++)
        if (context_tls_write(name, "docker", b.files[i].name, &b.files[i].content, err) < 0)
            return err->code;
    if (apply_failover(cli, args, name, err) < 0)
        return err->code;
    print_done(name, "updated");
    return 0;
}
