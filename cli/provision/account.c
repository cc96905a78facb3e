/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/provision/account.h"

#include <string.h>

#include "cli/base/text.h"
#include "common/base/text.h"

#define LETTERS "abcdefghijklmnopqrstuvwxyz_"

int account_check_name(const char *name, struct sw_err *err)
{
    if (strspn(name, LETTERS) > 0 && name[strspn(name, LETTERS "0123456789.-")] == '\0')
        return 0;
    return sw_err_set(err, SW_E_INVALID,
                      "invalid user name \"%s\": expected a lower-case letter, and then such "
                      "letters, digits, \".\", \"_\" or \"-\"",
                      name);
}

int account_parse_keys(struct sw_buf *file, char **out, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv lines = { 0 };
    SW_CLEANUP(strv_fini) struct strv keys = { 0 };

    if (sw_text_clean_strict(file, err) < 0)
        return err->code;
    text_split(sw_buf_str(file), '\n', &lines);
    for (size_t i = 0; i < lines.n; i++) {
        const char *line = sw_text_trim(lines.v[i]);

        if (*line == '\0' || *line == '#')
            continue;
        if (text_prefix(line, "---- BEGIN SSH2 PUBLIC KEY")) /* RFC 4716, as PuTTY saves it */
            return sw_err_set(err, SW_E_INVALID,
                              "convert this key to OpenSSH's format with 'ssh-keygen -i -f FILE'");
        if (!text_prefix(line, "ssh-") && !text_prefix(line, "ecdsa-") && !text_prefix(line, "sk-"))
            return sw_err_set(err, SW_E_INVALID,
                              "line %zu is not a public key as in ~/.ssh/id_ed25519.pub", i + 1);
        strv_add(&keys, line);
    }
    if (keys.n == 0)
        return sw_err_set(err, SW_E_INVALID, "the file contains no key");
    *out = strv_join(&keys, "\n");
    return 0;
}
