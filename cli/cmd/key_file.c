/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/key_file.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/cmd/common.h"
#include "common/crypto/secret.h"

#define FILE_MAX_BYTES (1 << 20)
#define COPIES_MAX     1000

int key_file_open(struct output_file *f, const char *path, struct sw_err *err)
{
    struct stat st;

    if (*path == '\0')
        return sw_err_set(err, SW_E_INVALID, "the path of the key file is empty");
    if (strcmp(path, "-") == 0)
        return output_file_open(f, "", 0, err);
    if (output_file_open(f, path, OUTPUT_PRIVATE, err) < 0)
        return err->code;
    /* The link would be replaced, and its target would keep the old key. */
    if (f->temporary != NULL && lstat(path, &st) == 0 && S_ISLNK(st.st_mode))
        return sw_err_set(err, SW_E_INVALID, "%s is a symbolic link: name the file itself", path);
    return 0;
}

static int keep_former(const char *path, const char *text, struct sw_err *err)
{
    SW_CLEANUP(sw_secret_buf_fini) struct sw_buf former = SW_BUF_INIT;

    if (access(path, F_OK) < 0 && errno == ENOENT)
        return 0;
    if (cmd_read(path, FILE_MAX_BYTES, &former, err) < 0)
        return err->code;
    if (former.len == 0 ||
        (former.len == strlen(text) && memcmp(former.data, text, former.len) == 0))
        return 0;
    for (int n = 1;; n++) {
        SW_CLEANUP(sw_free_ptr) char *copy = cli_printf("%s.%d", path, n);
        int r =
            output_file_save(copy, OUTPUT_PRIVATE | OUTPUT_EXCLUSIVE, former.data, former.len, err);

        if (r == 0)
            fprintf(stderr, "The former content of %s is kept as %s.\n", path, copy);
        if (r != -EEXIST || n == COPIES_MAX)
            return r;
    }
}

int key_file_commit(struct output_file *f, const char *text, struct sw_err *err)
{
    if (output_file_write(f, text, strlen(text), err) < 0 ||
        (f->temporary != NULL && keep_former(f->path, text, err) < 0))
        return err->code;
    return output_file_commit(f, err);
}
