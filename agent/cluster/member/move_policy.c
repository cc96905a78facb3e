/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/member/move_policy.h"

static bool is_secondary(const struct move_policy *p, struct sw_ip ip)
{
    for (size_t i = 0; i < p->n_secondaries; i++)
        if (sw_ip_equal(p->secondaries[i], ip))
            return true;
    return p->n_secondaries == MOVE_SECONDARIES_MAX;
}

void move_policy_present(struct move_policy *p, struct sw_ip own, const struct sw_ip *addrs,
                         size_t n)
{
    p->choice = (struct sw_ip){ 0 };
    for (size_t i = 0; i < n; i++)
        if (!sw_ip_equal(addrs[i], own) && !is_secondary(p, addrs[i]))
            p->secondaries[p->n_secondaries++] = addrs[i];
}

/* Return: the only new address, or else the only address; an empty one if there is no such. */
static struct sw_ip choose(const struct move_policy *p, const struct sw_ip *addrs, size_t n)
{
    struct sw_ip any = { 0 }, new = { 0 };
    size_t n_any = 0, n_new = 0;

    for (size_t i = 0; i < n; i++) {
        if (sw_ip_is_link_local(addrs[i])) /* self-assigned while there is no DHCP server */
            continue;
        any = addrs[i];
        n_any++;
        if (!is_secondary(p, addrs[i])) {
            new = addrs[i];
            n_new++;
        }
    }
    if (n_new == 1)
        return new;
    return n_any == 1 ? any : (struct sw_ip){ 0 };
}

struct sw_ip move_policy_missing(struct move_policy *p, const struct sw_ip *addrs, size_t n,
                                 int64_t now_ms)
{
    struct sw_ip choice = choose(p, addrs, n);

    if (!sw_ip_equal(choice, p->choice)) {
        p->choice = choice;
        p->chosen_ms = now_ms;
    }
    if (now_ms - p->chosen_ms < (is_secondary(p, choice) ? MOVE_SECONDARY_MS : MOVE_NEW_MS))
        return (struct sw_ip){ 0 };
    return choice;
}
