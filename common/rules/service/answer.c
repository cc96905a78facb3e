/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/service/answer.h"

enum sw_answer_class sw_answer_class(uint32_t status, int64_t expected)
{
    if (status < 100)
        return status == SW_ANSWER_ACCEPTED ? SW_ANSWER_IS_GOOD : SW_ANSWER_IS_MISSING;
    if (status < 500 || status == expected)
        return SW_ANSWER_IS_GOOD;
    return status >= 502 && status <= 504 ? SW_ANSWER_IS_UNAVAILABLE : SW_ANSWER_IS_ERROR;
}

void sw_answer_describe(const char *route, uint32_t port, uint32_t status, struct sw_buf *out)
{
    const bool is_route = route[0] != '\0';

    if (is_route)
        sw_buf_printf(out, "the route %.200s ", route);
    else
        sw_buf_printf(out, "port %u ", port);
    if (status >= 100)
        sw_buf_printf(out, "answers with status %u", status);
    else if (status == SW_ANSWER_REFUSED)
        sw_buf_puts(out, "refuses connections");
    else if (status == SW_ANSWER_ACCEPTED)
        sw_buf_puts(out, "accepts connections");
    else if (status == SW_ANSWER_NOT_HTTP)
        sw_buf_puts(out, "gives no HTTP response");
    else
        sw_buf_puts(out, is_route ? "does not answer"
                                  : "is open, but the program accepts no connection");
}
