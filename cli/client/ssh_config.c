/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/ssh_config.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/ssh.h"
#include "cli/client/ssh_persist.h"

bool ssh_config_has(const char *config, const char *line)
{
    SW_CLEANUP(sw_free_ptr) char *text = cli_printf("\n%s", line);

    return strstr(config, text) != nullptr;
}

char *ssh_config_value(const char *config, const char *keyword)
{
    SW_CLEANUP(sw_free_ptr) char *start = cli_printf("\n%s ", keyword);
    const char *value = strstr(config, start);

    if (value == nullptr)
        return nullptr;
    value += strlen(start);
    return cli_strndup(value, strcspn(value, "\n"));
}

/* ---- connection sharing ---------------------------------------------------------------------- */

void ssh_config_write_probe(const char *path)
{
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    (void)dprintf(fd,
                  "Include \"%s/.ssh/config\" /etc/ssh/ssh_config\nMatch final all\n"
                  "ControlMaster autoask\nControlPath /unset\nControlPersist 1\n",
                  ssh_persist_home());
}

enum ssh_sharing ssh_config_sharing(const char *config)
{
    if (!ssh_config_has(config, "controlmaster "))
        return SSH_SHARING_CONFIGURED;
    if (ssh_config_has(config, "controlmaster false\n") || !ssh_config_has(config, "controlpath "))
        return SSH_SHARING_FORBIDDEN;
    return ssh_config_has(config, "controlmaster autoask\n") &&
                   ssh_config_has(config, "controlpath /unset\n") &&
                   ssh_config_has(config, "controlpersist 1\n")
               ? SSH_SHARING_UNSET
               : SSH_SHARING_CONFIGURED;
}

/* ---- proxies --------------------------------------------------------------------------------- */

/* "ProxyJump a,b" is short for the ProxyCommand "ssh -J a -W [%h]:%p b". Return: as ssh_config_value(). */
static char *jump_command(const char *config)
{
    SW_CLEANUP(sw_free_ptr) char *hosts = ssh_config_value(config, "proxyjump");
    SW_CLEANUP(strv_fini) struct strv words = { 0 };
    struct sw_buf command = SW_BUF_INIT;
    struct sw_err ignored;
    char *comma;

    if (hosts == nullptr)
        return nullptr;
    comma = strrchr(hosts, ',');
    if (comma != nullptr) {
        *comma = '\0';
        strv_take(&words, cli_printf("-J%s", hosts));
    }
    strv_add(&words, "-W[%h]:%p");
    if (ssh_add_destination(&words, comma != nullptr ? comma + 1 : hosts, &ignored) < 0)
        return nullptr;
    sw_buf_puts(&command, "ssh");
    for (size_t i = 0; i < words.n; i++) {
        sw_buf_putc(&command, ' ');
        ssh_quote(&command, words.v[i]);
    }
    return cli_take(&command);
}

char *ssh_config_logged_proxy(const char *config, const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *command = ssh_config_value(config, "proxycommand");

    if (command == nullptr)
        command = jump_command(config);
    if (command == nullptr || strcmp(command, "-") == 0) /* ssh's own standard input and output */
        return nullptr;
    /* The user's shell parses this line, and it may be csh or fish, which redirect differently. */
    return cli_printf("-oProxyCommand=sh -c 'exec \"$@\" 2>>%s' sh %s", path, command);
}
