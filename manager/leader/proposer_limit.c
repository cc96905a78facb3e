/* SPDX-License-Identifier: Apache-2.0
 * proposer_limit.c - the refusal of a service that no transaction can hold. The API also uses it before it proposes. */
#include "manager/leader/proposer.h"

int proposer_refuse_service(const char *name, size_t bytes, bool is_new, struct sw_err *err)
{
    return sw_err_set(err, SW_E_INVALID,
                      "service %s is too large: storing it takes %zu bytes, and the limit is "
                      "%d MiB%s. Move large variables, labels and arguments to configs. If it "
                      "still does not fit, create a smaller service in its place",
                      name, bytes, PROPOSER_MIB_MAX,
                      is_new ? ""
                             : ", including its previous specification and those of its tasks");
}
