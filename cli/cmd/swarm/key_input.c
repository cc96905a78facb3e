/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/swarm/key_input.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "common/base/fd.h"
#include "common/base/text.h"
#include "common/crypto/secret.h"
#include "common/io/file.h"

#define TEXT_MAX (64u << 10)
#define PREFIX   "SWMKEY-"
#define LETTERS  "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/-"

static int prompt(const char *what, const struct termios *saved, struct sw_buf *text)
{
    struct termios silent = *saved;
    char line[256];

    silent.c_lflag &= ~(tcflag_t)ECHO;
    (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &silent);
    printf("Enter %s: ", what);
    (void)fflush(stdout);
    if (fgets(line, sizeof(line), stdin) != NULL)
        sw_buf_puts(text, line);
    (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, saved);
    printf("\n");
    sw_wipe(line, sizeof(line));
    return 0;
}

/* If the input starts with a key, reading stops at the newline, so the writer need not close the
 * pipe. */
static int read_input(const char *what, struct sw_buf *text)
{
    struct termios saved;
    int c;

    if (tcgetattr(STDIN_FILENO, &saved) == 0)
        return prompt(what, &saved, text);
    while (text->len <= TEXT_MAX && (c = getchar()) != EOF) {
        sw_buf_add(text, &(char){ (char)c }, 1);
        if (c == '\n' && strncmp(sw_buf_str(text), PREFIX, strlen(PREFIX)) == 0)
            break;
    }
    return text->len > TEXT_MAX ? -EFBIG : 0;
}

static int read_file(const char *file, struct sw_buf *text)
{
    SW_CLEANUP(sw_close_ptr) int fd = open(file, O_RDONLY | O_CLOEXEC);

    return fd < 0 ? -errno : sw_fd_read(fd, TEXT_MAX, text);
}

static int find(char *text, char out[SW_UNLOCK_KEY_CHARS + 1], struct sw_err *err)
{
    uint8_t key[SW_UNLOCK_KEY_BYTES];

    out[0] = '\0';
    for (unsigned n = 1; text != NULL; n++) {
        char *line = sw_text_trim(strsep(&text, "\n"));
        char *at = line[0] != '#' ? strstr(line, PREFIX) : NULL;

        if (at == NULL)
            continue;
        at[strspn(at, LETTERS)] = '\0';
        if (sw_unlock_key_parse(at, key, err) < 0)
            return sw_err_wrap(err, "line %u", n);
        sw_wipe(key, sizeof(key));
        if (out[0] != '\0' && strcmp(out, at) != 0)
            return sw_err_set(err, SW_E_INVALID, "line %u: found a second key; only one is allowed",
                              n);
        memcpy(out, at, SW_UNLOCK_KEY_CHARS + 1);
    }
    return out[0] != '\0'
               ? 0
               : sw_err_set(err, SW_E_INVALID, "no key was given (a key begins with SWMKEY-1-)");
}

int key_input(const char *file, const char *what, char out[SW_UNLOCK_KEY_CHARS + 1],
              struct sw_err *err)
{
    SW_CLEANUP(sw_secret_buf_fini) struct sw_buf text = SW_BUF_INIT;
    bool named = file[0] != '\0' && strcmp(file, "-") != 0;
    int r = named ? read_file(file, &text) : read_input(what, &text);

    if (r < 0)
        return sw_err_errno(err, -r, "read the %s from %s", what, named ? file : "standard input");
    if (sw_text_clean_strict(&text, err) < 0 || find((char *)text.data, out, err) < 0)
        return sw_err_wrap(err, "%s", named ? file : what);
    return 0;
}
