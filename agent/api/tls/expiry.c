/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/tls/expiry.h"

#include "agent/base/problem/problem.h"

#define KIND      "api-certificate"
#define DAY_S     86400
#define WARNING_S (30.0 * DAY_S)

const char *tls_file_option(enum tls_cert_file file)
{
    static const char *const options[TLS_CERT_FILES] = {
        [TLS_FILE_CERT] = "tlscert",
        [TLS_FILE_CA] = "tlscacert",
        [TLS_FILE_READ_ONLY_CA] = "tlscacert-read-only",
    };

    return options[file];
}

void tls_expiry_check(const struct tls_validity files[TLS_CERT_FILES], int64_t now_s)
{
    for (enum tls_cert_file file = 0; file < TLS_CERT_FILES; file++) {
        /* The times come from swarm-tls, which is not trusted, so integers could overflow. */
        const double end_s = (double)files[file].not_after_s;
        const double left_s = end_s - (double)now_s;
        const double lifetime_s = end_s - (double)files[file].not_before_s;

        /* Certificates with a short lifetime are usually renewed by a program. */
        if (files[file].not_after_s == 0 || left_s >= WARNING_S || left_s > lifetime_s / 10)
            continue;
        problem_set(KIND, 0, PROBLEM_WARNING,
                    "a certificate of the remote API %s: replace the file of --%s",
                    left_s > 0 ? "expires soon" : "has expired", tls_file_option(file));
        return;
    }
    problem_clear(KIND, 0);
}
