/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/swarm/setup.h"

#include <string.h>
#include <unistd.h>

#include "cli/base/order.h"
#include "cli/client/poll.h"
#include "cli/client/process.h"
#include "cli/cmd/names.h"
#include "cli/provision/destination.h"
#include "cli/provision/package.h"
#include "cli/provision/password.h"
#include "cli/provision/skew.h"
#include "cli/render/escape.h"
#include "common/base/fd.h"
#include "common/base/time.h"
#include "common/crypto/secret.h"

#define DEFAULT_TIMEOUT_NS (120 * SW_NS_PER_S)
#define LABEL_TIMEOUT_NS   (30 * SW_NS_PER_S)
#define FDS_PER_HOST       (PROCESS_FDS + 1) /* its ssh process, and a temporary file */
#define REQUEST_TIMEOUT_MS 60000
#define LOGIN_TIMEOUT_MS   300000 /* the user may have to answer ssh's prompts */

int setup_init(struct setup *s, const struct args *args, struct sw_err *err)
{
    const struct strv *packages = args_list(args, "package");

    s->timeout_ns = args_set(args, "timeout") ? args_ns(args, "timeout") : DEFAULT_TIMEOUT_NS;
    if (s->timeout_ns <= 0 || s->timeout_ns > 86400 * SW_NS_PER_S)
        return sw_err_set(err, SW_E_INVALID, "--timeout must be positive and at most 24h");
    for (size_t i = 0; i < packages->n; i++)
        if (source_add_named(&s->packages, packages->v[i], err) < 0)
            return err->code;
    if (release_init(&s->release, args_str(args, "release"), args_str(args, "release-key"), err) <
        0)
        return err->code;
    if (s->release.named && packages->n > 0)
        return sw_err_set(err, SW_E_INVALID,
                          "--package cannot be used with --release or --release-key");
    s->login.accept_host_key = args_bool(args, "accept-host-key");
    s->login.password_is_given = args_set(args, "sudo-password-file");
    if (s->login.password_is_given)
        return password_read(args_str(args, "sudo-password-file"), &s->login.password, err);
    return 0;
}

void setup_fini(struct setup *s)
{
    sw_secret_buf_fini(&s->login.password);
    strv_fini(&s->packages);
    release_fini(&s->release);
}

int setup_limit_requests(struct cli *cli, struct sw_err *err)
{
    struct client *c = NULL;

    if (cli_client(cli, &c, err) < 0)
        return err->code;
    client_set_timeout(c, LOGIN_TIMEOUT_MS);
    if (client_negotiate(c, err) < 0)
        return err->code;
    client_set_timeout(c, REQUEST_TIMEOUT_MS);
    return 0;
}

int setup_read_destinations(const struct args *args, struct strv *destinations, struct sw_err *err)
{
    for (size_t i = 0; i < args->pos.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *destination = NULL;

        if (destination_parse(args->pos.v[i], &destination, err) < 0)
            return err->code;
        if (strv_has(destinations, destination))
            return sw_err_set(err, SW_E_INVALID, "%s is named twice", destination);
        strv_add(destinations, destination);
    }
    sw_fd_allow((unsigned)(FDS_PER_HOST * destinations->n + 64));
    return 0;
}

int setup_connect(struct setup *s, const char *destination, struct machine **out,
                  struct facts *facts, struct sw_err *err)
{
    SW_CLEANUP(machine_free_ptr) struct machine *m = NULL;

    printf("%s: connecting\n", destination);
    (void)fflush(stdout);
    if (machine_open(&m, destination, destination, &s->login, err) < 0 ||
        machine_become_root(m, err) < 0 || machine_facts(m, facts, err) < 0)
        return err->code;
    machine_say(m, "%s, Linux %s, %s", facts->system, facts->kernel, facts->arch);
    *out = sw_steal(m);
    return 0;
}

int setup_check(struct machine *m, const struct facts *facts, const struct strv *ports,
                struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv words = { 0 };

    machine_say(m, "checking the system, the kernel and the ports");
    strv_add(&words, "check");
    cmd_append(&words, ports);
    if (machine_step(m, (const char *const *)words.v, NULL, NULL, err) < 0)
        return err->code;
    if (facts->docker)
        machine_say(m,
                    "Docker is installed and is left as it is; 'swarm adopt' moves its workloads");
    return 0;
}

int setup_check_package(const struct setup *s, const struct facts *facts, struct sw_err *err)
{
    const char *path = NULL;

    if ((s->packages.n > 0 || s->release.named) && facts->unpackaged)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "swarmd was installed there without the package: remove it, or leave "
                          "out %s to use it",
                          s->release.named ? "--release" : "--package");
    if (s->packages.n > 0 && (facts_check_deb(facts, err) < 0 ||
                              source_choose_named(&s->packages, facts->arch, &path, err) < 0))
        return err->code;
    return 0;
}

size_t setup_print_failures(const struct strv *names, const struct sw_err *results)
{
    size_t failed = 0;

    (void)fflush(stdout);
    for (size_t i = 0; i < names->n; i++) {
        if (results[i].code == 0)
            continue;
        escape_print_line(stderr, "%s: error: %s", names->v[i], results[i].msg);
        failed++;
    }
    return failed;
}

static int start_installed(struct machine *m, const struct facts *facts,
                           const struct setup_plan *plan, struct sw_err *err)
{
    if (skew_check_machine(plan->nodes, facts->unpackaged ? facts->version : facts->package, err) <
        0)
        return err->code;
    machine_say(m, "swarmd %s is already installed",
                facts->unpackaged ? "(without the package)" : facts->package);
    return machine_step(m, MACHINE_WORDS("start"), NULL, NULL, err);
}

static int install_named_file(struct setup *s, struct machine *m, const struct facts *facts,
                              const struct setup_plan *plan, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf package = SW_BUF_INIT;
    struct package_name name = { 0 };
    const char *path = NULL;

    if (source_choose_named(&s->packages, facts->arch, &path, err) < 0)
        return err->code;
    (void)package_name_parse(path, &name); /* it was chosen by its name */
    if (strcmp(name.version, facts->package) == 0)
        return start_installed(m, facts, plan, err);
    if (skew_check_package(plan->nodes, NULL, name.version, err) < 0)
        return err->code;
    machine_say(m, "using %s", path);
    if (source_read(path, &package, err) < 0)
        return err->code;
    return machine_install(m, &package, false, err);
}

static int install_found_file(struct setup *s, struct machine *m, const struct facts *facts,
                              const struct setup_plan *plan, struct sw_err *err)
{
    const struct source_query query = { m, facts->arch, plan->version, plan->manager_login,
                                        &s->login };
    SW_CLEANUP(sw_buf_fini) struct sw_buf package = SW_BUF_INIT;

    if (facts_check_deb(facts, err) < 0 || source_find(&query, &package, err) < 0)
        return err->code;
    return machine_install(m, &package, false, err);
}

/* Return: SW_E_NOT_FOUND if the directory is unreachable or has an unsuitable version. */
static int install_release(struct setup *s, struct machine *m, const struct setup_plan *plan,
                           struct sw_err *err)
{
    char version[FACT_MAX];
    bool later;

    if (release_check(&s->release, m, version, err) < 0)
        return err->code;
    later = natural_compare(version, plan->version) > 0;
    if (s->release.named || package_has_program(version, plan->version) ||
        (later && plan->or_later))
        return skew_check_package(plan->nodes, NULL, version, err) < 0
                   ? err->code
                   : release_install(&s->release, m, version, false, err);
    return sw_err_set(err, SW_E_NOT_FOUND,
                      "the release has version %s, not %s (to use it, %sname it with --release)",
                      version, plan->version, later ? "upgrade the swarm first or " : "");
}

int setup_install_replication(struct machine *m, const struct args *args, struct sw_err *err)
{
    if (!args_bool(args, "replication"))
        return 0;
    return machine_step(m, MACHINE_WORDS("install-replication"), NULL, NULL, err);
}

int setup_allow_user(struct machine *m, struct sw_err *err)
{
    if (*machine_user(m) == '\0')
        return 0;
    return machine_step(m, MACHINE_WORDS("allow-user", machine_user(m)), NULL, NULL, err);
}

void setup_allow_user_or_warn(struct machine *m)
{
    struct sw_err err;

    if (setup_allow_user(m, &err) < 0)
        machine_say(m, "warning: %s", err.msg);
}

int setup_install(struct setup *s, struct machine *m, const struct facts *facts,
                  const struct setup_plan *plan, struct sw_err *err)
{
    struct sw_err release_err;
    int r;

    if (setup_check_package(s, facts, err) < 0)
        return err->code;
    if (s->packages.n > 0)
        return install_named_file(s, m, facts, plan, err);
    if (s->release.named)
        return install_release(s, m, plan, err);
    if (*facts->package != '\0' || facts->unpackaged)
        return start_installed(m, facts, plan, err);
    if (s->release.url == NULL)
        return install_found_file(s, m, facts, plan, err);
    r = install_release(s, m, plan, err);
    if (r != SW_E_NOT_FOUND)
        return r;
    release_err = *err;
    machine_say(m, "%s; looking for the package elsewhere", release_err.msg);
    r = install_found_file(s, m, facts, plan, err);
    if (r == SW_E_NOT_FOUND) /* the advice to build a package would not help this user */
        *err = release_err;
    return r;
}

int setup_node_in_use(struct cli *cli, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *id = NULL;

    if (names_node_in_use(cli, &id, err) < 0)
        return err->code;
    return cmd_get(cli, "/nodes/", id, out, err);
}

static int label_once(struct cli *cli, const char *id, const char *destination,
                      const struct strv *labels, bool promote, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *node = NULL;
    json_auto_t *spec = NULL;
    json_auto_t *self = NULL;

    if (setup_node_in_use(cli, &self, err) < 0 || cmd_get(cli, "/nodes/", id, &node, err) < 0)
        return err->code;
    spec = json_deep_copy(js_obj(node, "Spec"));
    if (destination != NULL) {
        SW_CLEANUP(sw_free_ptr) char *context = destination_of_url(cli->host);
        SW_CLEANUP(sw_free_ptr)
        char *label = destination_to_record(node, destination, context, self);

        if (label != NULL)
            js_put(js_obj(spec, "Labels"), DESTINATION_LABEL, label);
    }
    for (size_t i = 0; i < labels->n; i++)
        js_map_set(js_obj(spec, "Labels"), labels->v[i]);
    if (promote)
        js_set_str(spec, "Role", "manager");
    if (json_equal(spec, js_get(node, "Spec")))
        return 0;
    url_path(&url, "/nodes/", id, "/update");
    sw_buf_printf(&url, "?version=%lld", (long long)js_int(node, "Version.Index"));
    return cmd_post(cli, sw_buf_str(&url), spec, err);
}

struct labeling {
    struct cli *cli;
    const char *id, *destination;
    const struct strv *labels;
    bool promote;
};

/* A node that has just joined changes its own record, and a new manager may cause an election. */
static int try_label(void *arg, struct sw_err *err)
{
    const struct labeling *l = arg;
    int r = label_once(l->cli, l->id, l->destination, l->labels, l->promote, err);

    return r == 0 || r == SW_E_INVALID ? r : POLL_PENDING;
}

int setup_label_node(struct cli *cli, const char *id, const char *destination,
                     const struct strv *labels, bool promote, struct sw_err *err)
{
    struct labeling l = { cli, id, destination, labels, promote };
    const struct poll_options poll = { .check = try_label,
                                       .arg = &l,
                                       .deadline_ns = poll_deadline(LABEL_TIMEOUT_NS) };

    if (poll_until(&poll, err) < 0)
        return sw_err_wrap(err, "the node has joined, but could not be updated");
    return 0;
}
