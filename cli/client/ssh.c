/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/ssh.h"

#include <string.h>

int ssh_add_destination(struct strv *argv, const char *authority, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *copy = cli_strdup(authority);
    char *at = strrchr(copy, '@'); /* the name of a domain user contains one too */
    char *host = at != NULL ? at + 1 : copy;
    char *port = strrchr(host, ':');

    if (at != NULL) {
        *at = '\0';
        if (strchr(copy, ':') != NULL)
            return sw_err_set(err, SW_E_INVALID,
                              "invalid SSH URL: plain-text password is not supported");
        strv_add(argv, "-l");
        strv_add(argv, copy);
    }
    if (port != NULL && strchr(port, ']') == NULL) {
        *port = '\0';
        strv_add(argv, "-p");
        strv_add(argv, port + 1);
    }
    if (*host == '[') {
        host++;
        host[strcspn(host, "]")] = '\0';
    }
    if (*host == '\0')
        return sw_err_set(err, SW_E_INVALID, "invalid SSH URL: hostname is empty");
    strv_add(argv, "-o");
    strv_add(argv, "ConnectTimeout=30");
    strv_add(argv, "-T");
    strv_add(argv, "--");
    strv_add(argv, host);
    return 0;
}

void ssh_quote(struct sw_buf *out, const char *word)
{
    sw_buf_putc(out, '\'');
    for (; *word != '\0'; word++) {
        if (*word == '\'')
            sw_buf_puts(out, "'\\''");
        else
            sw_buf_putc(out, *word);
    }
    sw_buf_putc(out, '\'');
}
