/* SPDX-License-Identifier: Apache-2.0
 * build_secrets.c - --secret and --ssh: credentials that build steps can use but that are not
 * stored in any layer. */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/base64.h"
#include "cli/base/text.h"
#include "cli/client/process.h"
#include "cli/cmd/builder/build_session.h"
#include "cli/cmd/common.h"
#include "common/base/macro.h"

#define SECRET_MAX (500u << 10) /* the same limit as BuildKit */

/* Parses one --secret. If only an ID is given, it names an environment variable if that is set, and
 * otherwise a file. */
static int add_secret(struct solve_request *o, const char *text, struct sw_err *err)
{
    static const char *const known[] = { "id", "type", "src", "source", "env", NULL };
    json_auto_t *f = json_object();
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *coded = NULL;
    int r = build_fields(text, known, f, err);
    const char *id = js_str(f, "id");
    const char *type = js_str(f, "type");
    const char *source = js_str(f, js_get(f, "src") != NULL ? "src" : "source");
    const char *variable = js_str(f, "env");

    if (r < 0)
        return r;
    if (*id == '\0')
        return sw_err_set(err, SW_E_INVALID, "the secret has no id");
    if (*type != '\0' && strcmp(type, "env") != 0 && strcmp(type, "file") != 0)
        return sw_err_set(err, SW_E_INVALID, "unsupported secret type \"%s\"", type);
    if (*type == '\0' && *source == '\0' && getenv(id) != NULL)
        type = "env";
    if (*source == '\0')
        source = id;
    if (*variable == '\0' && strcmp(type, "env") == 0)
        variable = source;
    if (*variable != '\0' && getenv(variable) == NULL)
        return sw_err_set(err, SW_E_INVALID, "the environment variable %s is not set", variable);
    if (*variable != '\0')
        sw_buf_puts(&bytes, getenv(variable));
    else if (cmd_read(source, SECRET_MAX, &bytes, err) < 0)
        return err->code;
    coded = base64_encode(bytes.data, bytes.len, false);
    js_put(o->secrets, id, coded);
    return 0;
}

/* ---- SSH ------------------------------------------------------------------------------------- */

void build_agents_fini(struct build_agents *agents)
{
    for (size_t i = 0; i < agents->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *path = cli_printf("%s/%zu", agents->dir, i);

        process_fini(&agents->processes[i]);
        (void)unlink(path);
    }
    if (agents->dir != NULL)
        (void)rmdir(agents->dir);
    sw_free(agents->dir);
}

/* Starts OpenSSH's ssh-agent on the socket @path, so that every key format is supported. The agent
 * prints its first output once it is listening. */
static int start_agent(struct build_agents *agents, const char *path, struct sw_err *err)
{
    const char *argv[] = { "ssh-agent", "-D", "-a", path, NULL };
    const struct process_options o = { .share_errors = true };
    struct pollfd p = { .events = POLLIN };

    if (process_start(&agents->processes[agents->n], argv, o, err) < 0)
        return err->code;
    p.fd = agents->processes[agents->n++].out;
    if (poll(&p, 1, 30000) <= 0 || (p.revents & POLLIN) == 0)
        return sw_err_set(err, SW_E_INVALID, "failed to start ssh-agent, which key files require");
    return 0;
}

/* Starts an agent and adds the comma-separated key @files to it. @path: the agent's socket;
 * returned even on failure. */
static int load_keys(struct build_agents *agents, const char *files, char **path,
                     struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv keys = { 0 };
    SW_CLEANUP(sw_free_ptr) char *variable = NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;

    if (agents->n == SW_ARRAY_LEN(agents->processes))
        return sw_err_set(err, SW_E_INVALID, "at most %zu ids can use key files", agents->n);
    if (agents->dir == NULL) {
        char dir[] = "/tmp/swarm-ssh-XXXXXX";

        if (mkdtemp(dir) == NULL)
            return sw_err_errno(err, errno, "create a directory in /tmp");
        agents->dir = cli_strdup(dir);
    }
    *path = cli_printf("%s/%zu", agents->dir, agents->n);
    variable = cli_printf("SSH_AUTH_SOCK=%s", *path);
    if (start_agent(agents, *path, err) < 0)
        return err->code;
    text_split(files, ',', &keys);
    for (size_t i = 0; i < keys.n; i++) {
        const char *argv[] = { "ssh-add", "-q", "--", keys.v[i], NULL };
        int r = process_ask(argv, variable, "", &output, err);

        if (r != 0)
            return r < 0 ? r
                         : sw_err_set(err, SW_E_INVALID, "ssh-add failed to load %s", keys.v[i]);
    }
    return 0;
}

static int add_agent(struct solve_request *o, const char *text, struct build_agents *agents,
                     struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *id = NULL;
    SW_CLEANUP(sw_free_ptr) char *own = NULL;
    const char *path = text_cut(text, '=', &id);
    struct stat st;

    if (path == NULL || *path == '\0')
        path = getenv("SSH_AUTH_SOCK");
    if (path == NULL || *path == '\0')
        return sw_err_set(err, SW_E_INVALID,
                          "invalid empty ssh agent socket: make sure SSH_AUTH_SOCK is set");
    if ((stat(path, &st) < 0 || !S_ISSOCK(st.st_mode)) && load_keys(agents, path, &own, err) < 0)
        return err->code;
    js_put(o->agents, id, own != NULL ? own : path);
    return 0;
}

int build_secrets(struct solve_request *o, const struct args *args, struct build_agents *agents,
                  struct sw_err *err)
{
    const struct strv *secrets = args_list(args, "secret");
    const struct strv *ssh = args_list(args, "ssh");

    for (size_t i = 0; i < secrets->n; i++) {
        if (add_secret(o, secrets->v[i], err) < 0)
            return sw_err_wrap(err, "--secret %s", secrets->v[i]);
    }
    for (size_t i = 0; i < ssh->n; i++) {
        if (add_agent(o, ssh->v[i], agents, err) < 0)
            return sw_err_wrap(err, "--ssh %s", ssh->v[i]);
    }
    return 0;
}
