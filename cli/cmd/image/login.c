/* SPDX-License-Identifier: Apache-2.0
 * login.c - "login" and "logout". */
#include "cli/cmd/image/image.h"

#include <signal.h>
#include <stdio.h>
#include <termios.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/client/config.h"
#include "cli/client/logins.h"
#include "cli/cmd/common.h"
#include "cli/render/escape.h"
#include "common/base/text.h"

#define PASSWORD_MAX (32u << 10) /* the tokens of cloud registries are several KiB long */

const struct option login_options[] = {
    OPTION_STRING("password", 'p', "Password or Personal Access Token (PAT)"),
    OPTION_BOOL("password-stdin", 0, "Take the Password or Personal Access Token (PAT) from stdin"),
    OPTION_STRING("username", 'u', "Username"),
    OPTION_END,
};

/* ---- prompts --------------------------------------------------------------------------------- */

static struct termios echoing;

static void on_interrupt(int number)
{
    (void)tcsetattr(STDIN_FILENO, TCSANOW, &echoing);
    (void)signal(number, SIG_DFL);
    (void)raise(number);
}

static void prompt(json_t *login, const char *key, const char *question)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf line = SW_BUF_INIT;
    int c;

    printf("%s: ", question);
    (void)fflush(stdout);
    while ((c = getchar()) != EOF && c != '\n')
        sw_buf_putc(&line, (char)c);
    js_set_str(login, key, line.len > 0 ? sw_text_trim((char *)line.data) : "");
}

static int ask_user(json_t *login, struct sw_err *err)
{
    struct termios silent;

    if (tcgetattr(STDIN_FILENO, &echoing) < 0)
        return sw_err_set(err, SW_E_INVALID,
                          "Error: Cannot perform an interactive login from a non TTY device");
    if (*js_str(login, "username") == '\0')
        prompt(login, "username", "Username");
    if (*js_str(login, "username") == '\0')
        return sw_err_set(err, SW_E_INVALID, "Error: Non-null Username Required");
    if (*js_str(login, "password") != '\0')
        return 0;
    silent = echoing;
    silent.c_lflag = (silent.c_lflag & ~(tcflag_t)ECHO) | ECHONL;
    (void)signal(SIGINT, on_interrupt);
    (void)tcsetattr(STDIN_FILENO, TCSANOW, &silent);
    prompt(login, "password", "Password");
    (void)tcsetattr(STDIN_FILENO, TCSANOW, &echoing);
    return *js_str(login, "password") != '\0'
               ? 0
               : sw_err_set(err, SW_E_INVALID, "Error: Password Required");
}

/* ---- the commands ---------------------------------------------------------------------------- */

static int read_options(const struct args *args, json_t *login, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    js_set_str(login, "username", args_str(args, "username"));
    js_set_str(login, "password", args_str(args, "password"));
    if (args_set(args, "password"))
        fputs("WARNING! Using --password via the CLI is insecure. Use --password-stdin.\n", stderr);
    if (!args_bool(args, "password-stdin"))
        return 0;
    if (args_set(args, "password"))
        return sw_err_set(err, SW_E_INVALID,
                          "--password and --password-stdin are mutually exclusive");
    if (*args_str(args, "username") == '\0')
        return sw_err_set(err, SW_E_INVALID, "Must provide --username with --password-stdin");
    if (cmd_read("-", PASSWORD_MAX, &text, err) < 0 || sw_text_clean(&text, err) < 0)
        return sw_err_wrap(err, "the password");
    if (text_suffix(sw_buf_str(&text), "\n"))
        text.data[--text.len] = '\0';
    if (!sw_text_is_utf8(sw_buf_str(&text)))
        return sw_err_set(err, SW_E_INVALID, "the password: " SW_TEXT_NOT_UTF8);
    js_set_str(login, "password", sw_buf_str(&text));
    return text.len > 0 ? 0 : sw_err_set(err, SW_E_INVALID, "Error: Password Required");
}

/* The daemon verifies the credentials with the registry. If it returns an identity token, that is
 * stored instead of the password. */
static int log_in(struct cli *cli, json_t *login, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = config_path("config.json");
    json_auto_t *answer = NULL;
    int r;

    if (cli_call(cli, "POST", "/auth", login, &answer, err) < 0)
        return err->code;
    if (*js_str(answer, "IdentityToken") != '\0') {
        js_set_str(login, "password", "");
        js_set_str(login, "identitytoken", js_str(answer, "IdentityToken"));
    }
    r = logins_store(login, err);
    if (r < 0)
        return sw_err_wrap(err, "Error saving credentials");
    if (r == LOGINS_PLAIN)
        fprintf(stderr,
                "\nWARNING! Your credentials are stored unencrypted in '%s'.\n"
                "Configure a credential helper (\"credsStore\") to remove this warning.\n\n",
                path);
    escape_printf(stdout, "%s\n", js_str(answer, "Status"));
    return 0;
}

int login_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *server = logins_server(args->pos.n > 0 ? args->pos.v[0] : "");
    json_auto_t *stored =
        args_set(args, "username") || args_set(args, "password") ? NULL : logins_get(server);
    json_auto_t *login = json_object();

    if (read_options(args, login, err) < 0)
        return err->code;
    if (stored != NULL) {
        puts("Authenticating with existing credentials...");
        if (log_in(cli, stored, err) == 0)
            return 0;
        escape_printf(stderr, "Login did not succeed, error: %s\n", cli_error(cli, err));
    }
    js_set_str(login, "serveraddress", server);
    if ((*js_str(login, "username") == '\0' || *js_str(login, "password") == '\0') &&
        ask_user(login, err) < 0)
        return err->code;
    return log_in(cli, login, err);
}

int logout_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *server = logins_server(args->pos.n > 0 ? args->pos.v[0] : "");

    (void)cli;
    printf("Removing login credentials for %s\n", server);
    return logins_erase(server, err);
}
