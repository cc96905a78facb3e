/* SPDX-License-Identifier: Apache-2.0 */
#include "common/conf/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/text.h"
#include "common/conf/man.h"

#define FILE_MAX_BYTES 65535

/* The text stays until the process ends: options point into it. Return: 0 (@out NULL: absent and
 * that is fine), SW_E_INVALID. */
static int read_file(const char *path, bool may_be_absent, char **out, struct sw_err *err)
{
    static struct sw_buf text;
    FILE *f = fopen(path, "re");
    uint8_t *room;
    size_t n = 0;
    int failed;

    *out = NULL;
    if (f == NULL && errno == ENOENT && may_be_absent)
        return 0;
    if (f == NULL)
        return sw_err_set(err, SW_E_INVALID, "--config: %s: %s", path, strerror(errno));
    sw_buf_clear(&text);
    room = sw_buf_reserve(&text, FILE_MAX_BYTES + 1);
    errno = 0;
    if (room != NULL)
        n = fread(room, 1, FILE_MAX_BYTES + 1, f);
    failed = room == NULL ? ENOMEM : ferror(f) != 0 ? errno : 0;
    (void)fclose(f);
    if (failed != 0)
        return sw_err_set(err, SW_E_INVALID, "--config: %s: %s", path, strerror(failed));
    if (n > FILE_MAX_BYTES)
        return sw_err_set(err, SW_E_INVALID, "--config: %s is longer than %d bytes", path,
                          FILE_MAX_BYTES);
    sw_buf_commit(&text, n);
    if (sw_text_clean_strict(&text, err) < 0)
        return sw_err_wrap(err, "--config: %s", path);
    *out = (char *)text.data;
    return 0;
}

/* Twice over the words: the first time only tells which file is meant. */
static int load(const struct sw_conf *conf, int argc, char **argv, void *out, int *rest,
                struct sw_err *err)
{
    struct sw_conf_sources from = { .env = environ };
    const struct sw_opt *row = sw_conf_find(conf, "config");
    const char *path = NULL;
    int r = sw_conf_load(conf, &from, argc, argv, out, rest, err);

    if (r != 0 || row == NULL)
        return r;
    memcpy(&path, (const char *)out + row->at, sizeof(path));
    if (path == NULL || path[0] == '\0')
        return 0;
    if (read_file(path, path == row->def, &from.file_text, err) < 0)
        return err->code;
    from.file_name = path;
    return from.file_text == NULL ? 0 : sw_conf_load(conf, &from, argc, argv, out, rest, err);
}

bool sw_conf_program(const struct sw_conf *conf, const char *version, int argc, char **argv,
                     void *out, int *status)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf help = SW_BUF_INIT;
    struct sw_err err;
    int rest = 0;
    int r = load(conf, argc, argv, out, &rest, &err);

    *status = 0;
    if (r == SW_CONF_HELP || r == SW_CONF_MAN || r == SW_CONF_MAN_FILE) {
        if (r == SW_CONF_HELP)
            sw_conf_help(conf, &help);
        else if (r == SW_CONF_MAN)
            sw_conf_man(conf, version, &help);
        else
            sw_conf_man_file(conf, version, &help);
        (void)fputs(sw_buf_str(&help), stdout);
        return false;
    }
    if (r == SW_CONF_VERSION) {
        (void)printf("%s %s\n", conf->program, version);
        return false;
    }
    if (r == 0 && rest < argc)
        r = sw_err_set(&err, SW_E_INVALID, "unexpected argument \"%s\"", argv[rest]);
    if (r < 0) {
        (void)fprintf(stderr, "%s: %s\nSee '%s --help'.\n", conf->program, err.msg, conf->program);
        *status = SW_CONF_EXIT_USAGE;
        return false;
    }
    return true;
}
