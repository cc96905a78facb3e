/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/cert/acme_options.h"

#include "cli/cmd/cert/files.h"
#include "cli/cmd/common.h"
#include "common/base/macro.h"

#define EAB_FILE_MAX_BYTES 16384

int acme_options_read(const struct args *args, json_t *settings, struct sw_err *err)
{
    /* An empty value clears a setting. The contents of files replace their names below. */
    static const struct {
        const char *option, *member;
    } rows[] = {
        { "email", "Email" },     { "acme-url", "URL" }, { "profile", "Profile" },
        { "dns", "DNS" },         { "acme-ca", "CA" },   { "eab-file", "EABKeyID" },
        { "eab-file", "EABKey" },
    };
    SW_CLEANUP(sw_buf_fini) struct sw_buf ca = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf eab = SW_BUF_INIT;
    const char *ca_path = args_str(args, "acme-ca");
    const char *eab_path = args_str(args, "eab-file");

    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        if (args_set(args, rows[i].option))
            js_put(settings, rows[i].member, args_str(args, rows[i].option));
    }
    if (ca_path[0] != '\0') {
        if (cert_file_read_pem(ca_path, &ca, err) < 0)
            return err->code;
        js_put(settings, "CA", sw_buf_str(&ca));
    }
    if (eab_path[0] == '\0')
        return 0;
    if (cmd_read(eab_path, EAB_FILE_MAX_BYTES, &eab, err) < 0)
        return err->code;
    return cert_file_parse_eab(&eab, settings, err) < 0 ? sw_err_wrap(err, "%s", eab_path) : 0;
}
