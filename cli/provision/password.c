/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/provision/password.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "cli/client/os.h"
#include "common/base/alloc.h"
#include "common/crypto/secret.h"

#define PASSWORD_MAX 1024
#define TIMEOUT_MS   300000

/* Return: the byte that ended the line, a newline or @cancel; 0 at EOF; < 0 on errors. */
static int read_line(int fd, uint8_t cancel, struct sw_buf *out, struct sw_err *err)
{
    struct pollfd input = { .fd = fd, .events = POLLIN };
    uint8_t c = 0;

    sw_secret_buf_fini(out);
    if (sw_buf_reserve(out, PASSWORD_MAX + 1) == NULL) /* growing it would leave copies behind */
        return sw_err_set(err, -ENOMEM, "out of memory");
    out->data[0] = '\0';
    for (size_t n = 0; n <= PASSWORD_MAX; n++) {
        ssize_t got;

        if (os_poll(&input, 1, TIMEOUT_MS) == 0)
            return sw_err_set(err, SW_E_DEADLINE, "timed out waiting for the password");
        got = read(fd, &c, 1);
        if (got < 0)
            return sw_err_errno(err, errno, "read the password");
        if (got == 0 || c == '\n' || c == cancel)
            return got == 0 ? 0 : c;
        if (c != '\r')
            sw_buf_add(out, &c, 1);
    }
    return sw_err_set(err, SW_E_INVALID, "the password is too long");
}

int password_prompt(const char *prompt, struct sw_buf *out, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = open("/dev/tty", O_RDWR | O_CLOEXEC);
    struct termios saved, silent;
    int r;

    if (fd < 0 || tcgetattr(fd, &saved) < 0)
        return PASSWORD_NO_TERMINAL;
    /* Ctrl-C ends the line instead of the process, so that the echo is always switched back on. */
    silent = saved;
    silent.c_lflag &= ~(tcflag_t)(ECHO | ISIG);
    silent.c_cc[VEOL] = saved.c_cc[VINTR];
    (void)tcsetattr(fd, TCSAFLUSH, &silent);
    (void)dprintf(fd, "%s", prompt);
    r = read_line(fd, saved.c_cc[VINTR], out, err);
    (void)tcsetattr(fd, TCSAFLUSH, &saved);
    (void)dprintf(fd, "\n");
    if (r >= 0 && r != '\n')
        return sw_err_set(err, SW_E_CANCELED, "no password was entered");
    return r < 0 ? r : 0;
}

int password_read(const char *path, struct sw_buf *out, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr)
    int fd = strcmp(path, "-") == 0 ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                                    : open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return sw_err_errno(err, errno, "open '%s'", path);
    if (read_line(fd, '\n', out, err) < 0)
        return sw_err_wrap(err, "%s", path);
    if (out->len == 0)
        return sw_err_set(err, SW_E_INVALID, "%s: the first line is empty", path);
    return 0;
}
