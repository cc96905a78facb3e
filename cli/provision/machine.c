/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How it works
 *
 * machine_open() starts one ssh process as a control master (ssh_config(5), ControlMaster), so the
 * user authenticates once. Its remote command prints who is logged in and then reads standard
 * input, so the connection ends with this process. Every step is another ssh process that uses
 * that connection and has its own exit status. If the API client is already logged in to the
 * machine, its master is used instead. If the user's configuration forbids a master, each step logs in.
 */
#include "cli/provision/machine.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/client/process.h"
#include "cli/client/ssh.h"
#include "cli/client/ssh_config.h"
#include "cli/client/ssh_masters.h"
#include "cli/provision/control_socket.h"
#include "cli/provision/password.h"
#include "cli/render/escape.h"
#include "cli/render/human.h"
#include "common/crypto/secret.h"

#define LOGIN_TIMEOUT_S   300 /* the user may have to answer ssh's prompts */
#define STEP_TIMEOUT_S    180
#define INSTALL_TIMEOUT_S 3600
#define PASSWORD_TRIES    3
#define SSH_FAILED        255 /* ssh's own exit status */

/* The remote login shell parses these, so they use only syntax that csh and fish share with sh. */
#define LOGIN_COMMAND                                                                              \
    "sh -c 'echo; echo connection=$SSH_CONNECTION; "                                               \
    "echo login=$(id -u):$(id -un):ready; exec cat >/dev/null'"
#define UPLOAD_COMMAND                                                                             \
    "sh -c 'umask 022; mkdir -p /var/cache/swarm && cd /var/cache/swarm && rm -f upload.deb && "   \
    "cat >upload.deb'"
/* With -k, whether sudo reads a password does not depend on its cache. A password that it did not
 * read would be taken for a command. */
#define SUDO               "env LC_ALL=C sudo -k -n "
#define SUDO_WITH_PASSWORD "env LC_ALL=C sudo -k -S -p '' "

static const char install_script[] = {
#embed "../../deploy/install" suffix(, 0)
};

struct machine {
    char *name;
    char *destination; /* NULL: this computer */
    char *user;
    char address[INET6_ADDRSTRLEN];
    struct control_socket *control; /* NULL unless @master is the control master */
    char *control_path;             /* NULL if each step logs in */
    struct process master;
    struct login *login;
    const char *sudo;       /* the prefix of commands; "" for none */
    struct sw_buf password; /* empty unless @sudo reads one */
};

/* What a command wrote to standard error. */
struct messages {
    const struct machine *show; /* print the lines under this machine's name; may be NULL */
    char last[SW_ERR_MSG_MAX];  /* the last line that is not empty */
    char error[SW_ERR_MSG_MAX]; /* the script's error */
    bool host_key_changed;
};

void machine_say(const struct machine *m, const char *fmt, ...)
{
    char text[2 * SW_ERR_MSG_MAX];
    va_list ap;

    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    escape_print_line(stdout, "%s: %s", m->name, text);
    (void)fflush(stdout);
}

static void on_error_line(void *arg, const char *line)
{
    struct messages *said = arg;

    if (*line == '\0')
        return;
    (void)snprintf(said->last, sizeof(said->last), "%s", line);
    said->host_key_changed |= strstr(line, "IDENTIFICATION HAS CHANGED") != NULL;
    if (text_prefix(line, "error: "))
        (void)snprintf(said->error, sizeof(said->error), "%s", line + strlen("error: "));
    else if (said->show != NULL)
        escape_printf(stderr, "%s: %s\n", said->show->name, line);
}

/* ---- commands -------------------------------------------------------------------------------- */

static int command_line(const struct machine *m, bool master, const char *command,
                        struct strv *argv, struct sw_err *err)
{
    if (m->destination == NULL) {
        strv_add(argv, "sh");
        strv_add(argv, "-c");
        strv_add(argv, command);
        return 0;
    }
    /* These override ~/.ssh/config, whose settings for interactive use would break the steps. */
    text_split("ssh -oControlPersist=no -oRemoteCommand=none -oClearAllForwardings=yes "
               "-oServerAliveInterval=15 -oServerAliveCountMax=4 -a -x",
               ' ', argv);
    strv_add(argv, master && m->control != NULL ? "-oControlMaster=yes" : "-oControlMaster=no");
    if (m->control_path != NULL) {
        strv_add(argv, "-S");
        strv_add(argv, m->control_path);
    }
    if (m->login->accept_host_key)
        strv_add(argv, "-oStrictHostKeyChecking=accept-new");
    if (ssh_add_destination(argv, m->destination, err) < 0)
        return err->code;
    strv_add(argv, command);
    return 0;
}

/* Runs @command with the machine's sudo prefix, and @io->input after the password.
 * Return: its exit status; < 0 if it did not run to its end. */
static int run(struct machine *m, const char *command, struct process_io io, struct messages *said,
               struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *prefixed = cli_printf("%s%s", m->sudo, command);
    SW_CLEANUP(sw_secret_buf_fini) struct sw_buf input = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf unused = SW_BUF_INIT;
    SW_CLEANUP(process_fini) struct process p = PROCESS_INIT;
    SW_CLEANUP(strv_fini) struct strv argv = { 0 };
    const bool logs_in = m->destination != NULL && m->control_path == NULL; /* and may prompt */
    const struct process_options options = { .no_terminal = !logs_in,
                                             .errors_terminal = logs_in && isatty(STDERR_FILENO) };
    int r;

    if (sw_buf_reserve(&input, m->password.len + 1 + (io.input != NULL ? io.input->len : 0)) ==
        NULL)
        return sw_err_set(err, -ENOMEM, "out of memory");
    if (m->password.len > 0) {
        sw_buf_add(&input, m->password.data, m->password.len);
        sw_buf_putc(&input, '\n');
    }
    if (io.input != NULL)
        sw_buf_add(&input, io.input->data, io.input->len);
    io.input = &input;
    io.output = io.output != NULL ? io.output : &unused;
    io.on_error_line = on_error_line;
    io.arg = said;
    if (command_line(m, false, prefixed, &argv, err) < 0 ||
        process_start(&p, (const char *const *)argv.v, options, err) < 0)
        return err->code;
    r = process_wait(&p, &io, err);
    if (r == SSH_FAILED && m->destination != NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE, "the SSH connection was lost");
    return r;
}

/* Like run(), but an exit status other than 0 is an error. */
static int run_checked(struct machine *m, const char *command, struct process_io io,
                       struct sw_err *err)
{
    struct messages said = { .show = m };
    int r = run(m, command, io, &said, err);

    if (r <= 0)
        return r;
    if (*said.error != '\0')
        return sw_err_set(err, SW_E_PRECONDITION, "%s", said.error);
    return sw_err_set(err, SW_E_PRECONDITION, "exit status %d%s%s", r,
                      *said.last != '\0' ? ": " : "", said.last);
}

int machine_step(struct machine *m, const char *const *words, const char *input,
                 struct sw_buf *output, struct sw_err *err)
{
    SW_CLEANUP(sw_secret_buf_fini) struct sw_buf text = SW_BUF_INIT;
    bool installs = text_prefix(words[0], "install") || text_prefix(words[0], "release-") ||
                    text_prefix(words[0], "reset");
    const struct process_io io = { .input = &text,
                                   .output = output,
                                   .timeout_s = installs ? INSTALL_TIMEOUT_S : STEP_TIMEOUT_S };
    int r;

    /* The shell reads the whole group before it runs any of it, so a truncated script does nothing.
     * printf is built into the shell, so @input does not become a process's argument. */
    sw_buf_printf(&text, "step() {\n%s}\n", install_script);
    sw_buf_puts(&text, "{ printf '%s\\n' ");
    ssh_quote(&text, input != NULL ? input : "");
    sw_buf_puts(&text, " | step --step");
    for (size_t i = 0; words[i] != NULL; i++) {
        sw_buf_putc(&text, ' ');
        ssh_quote(&text, words[i]);
    }
    sw_buf_puts(&text, "; }\n");
    if (sw_buf_failed(&text))
        return sw_err_set(err, -ENOMEM, "out of memory");
    r = run_checked(m, "sh -s", io, err);
    return r == SW_E_DEADLINE ? sw_err_wrap(err, "step \"%s\"", words[0]) : r;
}

int machine_facts(struct machine *m, struct facts *out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    if (machine_step(m, MACHINE_WORDS("facts"), NULL, &text, err) < 0)
        return err->code;
    return facts_parse(sw_buf_str(&text), out, err);
}

int machine_install(struct machine *m, const struct sw_buf *package, bool allow_downgrade,
                    struct sw_err *err)
{
    const struct process_io upload = { .input = package, .timeout_s = INSTALL_TIMEOUT_S };
    SW_CLEANUP(sw_buf_fini) struct sw_buf size = SW_BUF_INIT;

    human_size(&size, (double)package->len, 3);
    machine_say(m, "copying the package (%s)", sw_buf_str(&size));
    if (run_checked(m, UPLOAD_COMMAND, upload, err) < 0)
        return sw_err_wrap(err, "cannot copy the package");
    machine_say(m, "installing the package");
    if (machine_step(m, MACHINE_WORDS("install", allow_downgrade ? "--allow-downgrades" : NULL),
                     NULL, NULL, err) < 0)
        return err->code;
    return machine_step(m, MACHINE_WORDS("start"), NULL, NULL, err);
}

/* ---- sudo ------------------------------------------------------------------------------------ */

/* Return: as run(). */
static int try_sudo(struct machine *m, struct messages *said, struct sw_err *err)
{
    return run(m, "sh -c :", (struct process_io){ .timeout_s = STEP_TIMEOUT_S }, said, err);
}

static int ask_password(struct machine *m, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *prompt = cli_printf("%s: sudo password for %s: ", m->name, m->user);
    int r = password_prompt(prompt, &m->login->password, err);

    if (r == PASSWORD_NO_TERMINAL)
        return sw_err_set(err, SW_E_PERMISSION,
                          "sudo needs the password of %s, and there is no terminal to ask for it: "
                          "use --sudo-password-file",
                          m->user);
    return r;
}

/* The password of the previous machine is tried first, so that a run over many asks only once. */
static int find_password(struct machine *m, struct sw_err *err)
{
    struct login *login = m->login;
    struct messages said = { 0 };

    m->sudo = SUDO_WITH_PASSWORD;
    for (int asked = 0; asked <= PASSWORD_TRIES; asked++) {
        int r;

        if (asked > 0 && ask_password(m, err) < 0)
            return err->code;
        if (login->password.len == 0)
            continue;
        sw_secret_buf_fini(&m->password);
        sw_buf_add(&m->password, login->password.data, login->password.len);
        r = try_sudo(m, &said, err);
        if (r <= 0)
            return r;
        if (login->password_is_given || strstr(said.last, "sudoers") != NULL ||
            strstr(said.last, "not allowed") != NULL)
            break;
    }
    /* sudo-rs asks again after a wrong password, and then reports only the end of its input. */
    if (strstr(said.last, "required but not attempted") != NULL)
        return sw_err_set(err, SW_E_PERMISSION, "%s cannot become root: incorrect sudo password",
                          m->user);
    return sw_err_set(err, SW_E_PERMISSION, "%s cannot become root: %s", m->user,
                      *said.last != '\0' ? said.last : "the password is empty");
}

int machine_become_root(struct machine *m, struct sw_err *err)
{
    struct messages said = { 0 };
    int r;

    if (*m->user == '\0')
        return 0;
    m->sudo = SUDO;
    r = try_sudo(m, &said, err);
    if (r <= 0)
        return r;
    if (r == PROCESS_ABSENT)
        return sw_err_set(err, SW_E_PERMISSION,
                          "%s is not root, and sudo is not installed: log in as root", m->user);
    if (strstr(said.last, " is required") == NULL) /* the end of sudo's and sudo-rs's message */
        return sw_err_set(err, SW_E_PERMISSION, "%s cannot become root: %s", m->user, said.last);
    return find_password(m, err);
}

const char *machine_user(const struct machine *m)
{
    return m->user;
}

/* ---- login ----------------------------------------------------------------------------------- */

/* @output: what the remote side printed instead of running our command */
static int login_failure(int status, const struct messages *said, const char *output,
                         struct sw_err *err)
{
    const char *reason = *said->last != '\0' ? said->last : "ssh gave no reason";
    const char *hint = "";

    if (status == PROCESS_ABSENT && text_prefix(said->last, "ssh: "))
        hint = " (install the package openssh-client)";
    else if (said->host_key_changed)
        hint = " (if the machine was reinstalled, remove its old key with 'ssh-keygen -R')";
    else if (strstr(reason, "Host key verification failed") != NULL)
        hint = " (log in once with ssh to check the key, or use --accept-host-key)";
    else if (strstr(reason, "Permission denied") != NULL)
        hint = " (check the user name, and install your key with ssh-copy-id)";
    output += strspn(output, "\r\n");
    if (status != SSH_FAILED && *output != '\0')
        return sw_err_set(err, SW_E_UNAVAILABLE, "the login does not run commands: %.*s",
                          (int)strcspn(output, "\r\n"), output);
    return sw_err_set(err, SW_E_UNAVAILABLE, "cannot log in: %s%s", reason, hint);
}

/* SSH_CONNECTION has the client's address and port, and then the server's (ssh(1)). The steps cannot
 * read it, because sudo removes it. */
static void read_address(struct machine *m, const char *output)
{
    const char *line = strstr(output, "\nconnection=");

    if (line == NULL || sscanf(line, " connection=%*s %*s %45s", m->address) != 1 ||
        !text_is_ip(m->address))
        *m->address = '\0';
}

const char *machine_address(const struct machine *m)
{
    return m->address;
}

static int log_in(struct machine *m, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;
    SW_CLEANUP(strv_fini) struct strv argv = { 0 };
    struct messages said = { .show = m };
    const struct process_io io = { .output = &output,
                                   .until = ":ready\n",
                                   .on_error_line = on_error_line,
                                   .arg = &said,
                                   .timeout_s = LOGIN_TIMEOUT_S };
    /* ssh asks for the touch of a FIDO key only if its standard error is a terminal. */
    const struct process_options options = { .errors_terminal = isatty(STDERR_FILENO) };
    char uid[16], user[256];
    const char *line;
    int r;

    if (command_line(m, true, LOGIN_COMMAND, &argv, err) < 0 ||
        process_start(&m->master, (const char *const *)argv.v, options, err) < 0)
        return err->code;
    r = process_wait(&m->master, &io, err);
    if (r < 0)
        return sw_err_wrap(err, "cannot log in");
    line = strstr(sw_buf_str(&output), "\nlogin=");
    if (r != PROCESS_RUNNING || line == NULL ||
        sscanf(line, " login=%15[0-9]:%255[^:\n]", uid, user) != 2)
        return login_failure(r, &said, sw_buf_str(&output), err);
    m->user = cli_strdup(strcmp(uid, "0") == 0 ? "" : user);
    read_address(m, sw_buf_str(&output));
    if (m->destination != NULL && m->control_path == NULL)
        process_fini(&m->master); /* no step uses its connection */
    return 0;
}

/* @path: for a temporary file */
static bool forbids_master(const char *destination, const char *path)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf config = SW_BUF_INIT;
    SW_CLEANUP(process_fini) struct process p = PROCESS_INIT;
    SW_CLEANUP(strv_fini) struct strv argv = { 0 };
    struct messages unused = { 0 };
    const struct process_io io = { .output = &config,
                                   .on_error_line = on_error_line,
                                   .arg = &unused,
                                   .timeout_s = LOGIN_TIMEOUT_S }; /* Match exec may prompt */
    struct sw_err ignored; /* the login fails in the same way, and reports it */
    bool has_run;

    text_split("ssh -G -F", ' ', &argv);
    strv_add(&argv, path);
    ssh_config_write_probe(path);
    has_run = ssh_add_destination(&argv, destination, &ignored) == 0 &&
              process_start(&p, (const char *const *)argv.v, (struct process_options){ 0 },
                            &ignored) == 0 &&
              process_wait(&p, &io, &ignored) == 0;
    (void)unlink(path);
    return has_run && ssh_config_sharing(sw_buf_str(&config)) == SSH_SHARING_FORBIDDEN;
}

/* Sets @m->control_path, and @m->control if the login is to become the master. */
static int choose_master(struct machine *m, struct sw_err *err)
{
    const char *shared = ssh_masters_find(m->destination);

    if (shared != NULL) {
        m->control_path = cli_strdup(shared);
        return 0;
    }
    if (control_socket_new(&m->control, err) < 0)
        return err->code;
    if (forbids_master(m->destination, control_socket_path(m->control))) {
        control_socket_free(sw_steal(m->control));
        return 0;
    }
    m->control_path = cli_strdup(control_socket_path(m->control));
    ssh_masters_add(m->destination, m->control_path);
    return 0;
}

int machine_open(struct machine **out, const char *destination, const char *name,
                 struct login *login, struct sw_err *err)
{
    SW_CLEANUP(machine_free_ptr) struct machine *m = cli_alloc(sizeof(*m));
    struct sw_buf shown = SW_BUF_INIT;

    m->master = (struct process)PROCESS_INIT;
    escape_value(&shown, name); /* a node chooses its own hostname */
    m->name = cli_take(&shown);
    m->login = login;
    m->sudo = "";
    if (destination != NULL) {
        m->destination = cli_strdup(destination);
        if (choose_master(m, err) < 0)
            return err->code;
    }
    if (log_in(m, err) < 0)
        return err->code;
    *out = sw_steal(m);
    return 0;
}

void machine_free(struct machine *m)
{
    if (m == NULL)
        return;
    process_fini(&m->master);
    if (m->control != NULL)
        ssh_masters_remove(m->control_path);
    control_socket_free(m->control);
    sw_free(m->control_path);
    sw_secret_buf_fini(&m->password);
    sw_free(m->destination);
    sw_free(m->user);
    sw_free(m->name);
    sw_free(m);
}
