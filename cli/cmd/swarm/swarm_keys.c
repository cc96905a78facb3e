/* SPDX-License-Identifier: Apache-2.0
 *
 * The keys of a cluster: unlock key and root certificate. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/client/poll.h"
#include "cli/cmd/swarm/key_input.h"
#include "cli/cmd/swarm/swarm.h"
#include "cli/render/progress.h"
#include "common/base/bytes.h"
#include "common/base/text.h"
#include "common/base/time.h"

#define PEM_MAX (64u << 10)

static int get_key(struct cli *cli, json_t **out, struct sw_err *err)
{
    if (cli_get(cli, "/swarm/unlockkey", out, err) < 0)
        return sw_err_wrap(err, "could not fetch unlock key");
    return 0;
}

static void say_key(struct cli *cli, const char *key)
{
    SW_CLEANUP(sw_free_ptr) char *unlock = command_say(cli, "swarm unlock");

    printf("To unlock a swarm manager after it restarts, run the `%s`\ncommand and provide the "
           "following key:\n\n"
           "    %s\n\nRemember to store this key in a password manager, since without it you\n"
           "will not be able to restart the manager.\n",
           unlock, key);
}

int swarm_say_unlock_key(struct cli *cli, struct sw_err *err)
{
    json_auto_t *answer = NULL;

    if (get_key(cli, &answer, err) < 0)
        return err->code;
    say_key(cli, js_str(answer, "UnlockKey"));
    return 0;
}

int swarm_run_unlock_key(struct cli *cli, const struct args *args, struct sw_err *err)
{
    bool quiet = args_bool(args, "quiet");
    json_auto_t *answer = NULL;

    if (args_bool(args, "rotate")) {
        json_auto_t *cluster = NULL;

        if (cli_get(cli, "/swarm", &cluster, err) < 0)
            return err->code;
        if (!js_bool(cluster, "Spec.EncryptionConfig.AutoLockManagers"))
            return sw_err_set(err, SW_E_INVALID, "cannot rotate because autolock is not turned on");
        if (swarm_update(cli, cluster, "Key", err) < 0)
            return err->code;
        if (!quiet)
            printf("Successfully rotated manager unlock key.\n");
    }
    if (get_key(cli, &answer, err) < 0)
        return err->code;
    if (*js_str(answer, "UnlockKey") == '\0')
        return sw_err_set(err, SW_E_NOT_FOUND, "no unlock key is set");
    if (quiet)
        printf("%s\n", js_str(answer, "UnlockKey"));
    else
        say_key(cli, js_str(answer, "UnlockKey"));
    return 0;
}

int swarm_run_unlock(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *info = NULL;
    json_auto_t *body = json_object();
    char key[SW_UNLOCK_KEY_CHARS + 1];
    const char *state;
    int r;

    (void)args;
    if (cli_get(cli, "/info", &info, err) < 0)
        return err->code;
    state = js_str(info, "Swarm.LocalNodeState");
    if (strcmp(state, "inactive") == 0)
        return sw_err_set(err, SW_E_PRECONDITION, "Error: This node is not part of a swarm");
    if (strcmp(state, "locked") != 0)
        return sw_err_set(err, SW_E_PRECONDITION, "Error: swarm is not locked");
    r = key_input("", "unlock key", key, err);
    if (r == 0) {
        js_set_str(body, "UnlockKey", key);
        r = cmd_post(cli, "/swarm/unlock", body, err);
    }
    sw_explicit_bzero(key, sizeof(key));
    if (r < 0 && strstr(err->msg, "invalid key provided") != NULL) {
        struct sw_err why = *err;

        r = sw_err_set(
            err, why.code,
            "%.300s\nA manager that was down while the key was rotated needs the previous key.",
            why.msg);
    }
    return r;
}

static int read_pem(json_t *spec, const struct args *args, const char *option, const char *path,
                    struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf pem = SW_BUF_INIT;

    if (!args_set(args, option))
        return 0;
    if (cmd_read(args_str(args, option), PEM_MAX, &pem, err) < 0)
        return err->code;
    if (sw_text_clean(&pem, err) < 0)
        return sw_err_wrap(err, "%s", args_str(args, option));
    js_set_str(spec, path, sw_buf_str(&pem));
    return 0;
}

struct rotation {
    size_t certs; /* nodes with a certificate from the new root */
    size_t roots; /* nodes that trust only the new root */
    bool waits;
};

static bool matches_cluster(const json_t *cluster, const json_t *node, const char *field)
{
    return js_is(js_get(node, "Description.TLSInfo"), field,
                 js_str(js_get(cluster, "TLSInfo"), field));
}

static void count_node(struct rotation *r, struct progress *p, const json_t *cluster,
                       const json_t *node)
{
    bool cert = matches_cluster(cluster, node, "CertIssuerPublicKey");
    bool root =
        !js_bool(cluster, "RootRotationInProgress") && matches_cluster(cluster, node, "TrustRoot");
    const char *name = js_str(node, "Description.Hostname");

    r->certs += cert;
    r->roots += root;
    if (js_is(node, "Status.State", "ready"))
        r->waits |= !cert || !root;
    else if (!cert && js_get(node, "ManagerStatus") != NULL)
        progress_put(p, name,
                     "this manager is down: the rotation waits until it is back or demoted", 0, 0);
    else if (!cert)
        progress_put(p, name, "down: its certificate is renewed when it returns", 0, 0);
}

static void put_count(struct progress *p, const char *what, size_t n, const json_t *nodes)
{
    SW_CLEANUP(sw_free_ptr) char *text = cli_printf("%zu/%zu nodes", n, json_array_size(nodes));

    progress_put(p, what, text, 0, 0);
}

struct rotating {
    struct cli *cli;
    struct progress *progress;
};

static int check_rotation(void *arg, struct sw_err *err)
{
    const struct rotating *w = arg;
    json_auto_t *cluster = NULL;
    json_auto_t *nodes = NULL;
    struct rotation r = { 0 };

    if (cli_get(w->cli, "/swarm", &cluster, err) < 0 ||
        cmd_list(w->cli, "/nodes", NULL, &nodes, err) < 0)
        return poll_request_failed(err);
    for (size_t i = 0; i < json_array_size(nodes); i++)
        count_node(&r, w->progress, cluster, json_array_get(nodes, i));
    put_count(w->progress, "rotated TLS certificates", r.certs, nodes);
    put_count(w->progress, "rotated CA certificates", r.roots, nodes);
    return r.waits || js_bool(cluster, "RootRotationInProgress") ? POLL_PENDING : 0;
}

/* Waits until the rotation has finished and no ready node trusts the old root any more. */
static int wait_rotation(struct cli *cli, bool quiet, struct sw_err *err)
{
    SW_CLEANUP(progress_fini) struct progress p = { 0 };
    const struct poll_options poll = { .client = cli->client,
                                       .check = check_rotation,
                                       .arg = &(struct rotating){ cli, &p } };

    progress_init(&p, stdout, quiet);
    p.once = true;
    return poll_until(&poll, err);
}

static int print_root(const json_t *cluster, struct sw_err *err)
{
    const char *root = js_str(cluster, "TLSInfo.TrustRoot");

    if (*root == '\0')
        return sw_err_set(err, SW_E_NOT_FOUND, "No CA information available");
    printf("%s%s", root, text_suffix(root, "\n") ? "" : "\n");
    return 0;
}

int swarm_refuse_external_ca(const char *value, struct sw_err *err)
{
    (void)value;
    return sw_err_set(err, SW_E_INVALID,
                      "an external CA is not supported: node certificates are not X.509");
}

int swarm_run_ca(struct cli *cli, const struct args *args, struct sw_err *err)
{
    static const char *const needs_rotate[] = { "ca-cert", "ca-key", "cert-expiry" };
    json_auto_t *cluster = NULL;
    json_auto_t *after = NULL;
    json_t *spec;

    if (cli_get(cli, "/swarm", &cluster, err) < 0)
        return err->code;
    if (!args_bool(args, "rotate")) {
        for (size_t i = 0; i < 3; i++) {
            if (args_set(args, needs_rotate[i]))
                return sw_err_set(err, SW_E_INVALID,
                                  "`--%s` flag requires the `--rotate` flag to update the CA",
                                  needs_rotate[i]);
        }
        return print_root(cluster, err);
    }
    spec = js_obj(cluster, "Spec");
    js_set_int(spec, "CAConfig.ForceRotate", js_int(spec, "CAConfig.ForceRotate") + 1);
    if (args_set(args, "cert-expiry"))
        js_set_int(spec, "CAConfig.NodeCertExpiry", args_ns(args, "cert-expiry"));
    js_del(spec, "CAConfig.SigningCACert");
    js_del(spec, "CAConfig.SigningCAKey");
    if (read_pem(spec, args, "ca-cert", "CAConfig.SigningCACert", err) < 0 ||
        read_pem(spec, args, "ca-key", "CAConfig.SigningCAKey", err) < 0 ||
        swarm_update(cli, cluster, "", err) < 0)
        return err->code;
    if (args_bool(args, "detach"))
        return 0;
    if (wait_rotation(cli, args_bool(args, "quiet"), err) < 0 ||
        cli_get(cli, "/swarm", &after, err) < 0)
        return err->code;
    return print_root(after, err);
}
