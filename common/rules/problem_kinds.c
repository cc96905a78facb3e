/* SPDX-License-Identifier: Apache-2.0
 * manager/status/problems/README.md says how to add a kind. */
#include "common/rules/problem_kinds.h"

#include <string.h>

#define NAME_MAX_BYTES 255

const struct sw_problem_kind sw_problem_kinds[] = {
    { .name = "quorum-lost",
      .code = "cut",
      .severity = SW_PROBLEM_ERROR,
      .object = SW_PROBLEM_OF_NODE,
      .source = SW_PROBLEM_LOCAL,
      .check = "quorum",
      .subject = "Manager",
      .predicate = "has lost quorum",
      .meaning = "The manager has had no leader for 3 seconds. Nothing can be changed, and failed "
                 "tasks are not replaced.",
      .remedy = "More than half of the managers must be running, unlocked and connected. Only if "
                "the others are lost for good, run \"swarm init --force-new-cluster\" on one.",
      .command = "swarm doctor --local",
      .page = "../recovery.md" },
    { .name = "manager-unwritable",
      .severity = SW_PROBLEM_ERROR,
      .object = SW_PROBLEM_OF_NODE,
      .source = SW_PROBLEM_LOCAL,
      .check = "quorum",
      .subject = "Manager",
      .predicate = "cannot write",
      .meaning =
          "The manager cannot store changes, because its disk is full or has failed. If it is "
          "needed for the quorum, nothing can be changed and what the cluster shows is outdated.",
      .remedy = "Free some space on the file system of its state directory, or repair the disk.",
      .command = "swarm doctor --local" },
    { .name = "node-down",
      .code = "down",
      .severity = SW_PROBLEM_ERROR,
      .object = SW_PROBLEM_OF_NODE,
      .check = "nodes",
      .subject = "Node",
      .predicate = "is down",
      .meaning = "The node does not answer, and its tasks are replaced elsewhere if they can be. "
                 "Pending for 30 minutes if it is drained and has no task that should run.",
      .remedy = "Start the machine and check its network. A service that waits for data on it says "
                "how to continue. If it is gone for good, remove it with \"swarm node rm\", after "
                "\"swarm node demote\" if it is a manager.",
      .command = "swarm doctor" },
    { .name = "node-impaired",
      .code = "impaired",
      .severity = SW_PROBLEM_ERROR,
      .object = SW_PROBLEM_OF_NODE,
      .check = "nodes",
      .subject = "Node",
      .predicate = "cannot run some tasks",
      .meaning = "The node has a problem that keeps new tasks away, such as a full disk.",
      .remedy = "Remove the cause. The node then takes tasks again by itself.",
      .command = "swarm doctor ID",
      .page = "problems.md#node-problems" },
    { .name = "forwarding-blocked",
      .severity = SW_PROBLEM_ERROR,
      .object = SW_PROBLEM_OF_NODE,
      .source = SW_PROBLEM_REPORTED,
      .check = "firewall",
      .subject = "Node",
      .predicate = "blocks container traffic",
      .meaning = "Another firewall drops forwarded traffic, or IP forwarding was turned off. This "
                 "affects published ports, routes and outbound connections.",
      .remedy = "Accept the interfaces of swarmd in that chain, or turn IP forwarding on again.",
      .command = "swarm doctor ID",
      .page = "../firewalls.md#a-firewall-that-drops-forwarded-traffic" },
    { .name = "manager-unreachable",
      .severity = SW_PROBLEM_ERROR,
      .object = SW_PROBLEM_OF_NODE,
      .source = SW_PROBLEM_REPORTED,
      .check = "quorum",
      .subject = "Manager",
      .predicate = "does not take part in Raft",
      .meaning = "The node is ready, but the leader cannot reach its manager, which therefore does "
                 "not count towards the quorum.",
      .remedy = "Unlock it if it is locked. Otherwise read its log, and check that the managers "
                "reach its port.",
      .command = "swarm doctor ID" },
    { .name = "volume-diverged",
      .code = "volume",
      .severity = SW_PROBLEM_ERROR,
      .object = SW_PROBLEM_OF_SERVICE,
      .check = "volumes",
      .subject = "Service",
      .predicate = "has left data behind",
      .meaning = "A volume or folder has data on two nodes. Either a task has started without its "
                 "data, or a node has reported other data, and the tasks wait.",
      .remedy = "Decide which copy counts. \"swarm volume use\" neither merges nor deletes data.",
      .command = "swarm service why NAME",
      .page = "../monitoring.md#data-left-behind" },
    { .name = "volume-unavailable",
      .code = "unavailable",
      .severity = SW_PROBLEM_ERROR,
      .object = SW_PROBLEM_OF_VOLUME,
      .check = "volumes",
      .subject = "Volume",
      .predicate = "is not available",
      .meaning = "No task has been able to use a replicated volume for 15 seconds, or its writes "
                 "are frozen. Its creation, move or conversion counts after 10 minutes.",
      .remedy = "Take the next step that the volume names.",
      .command = "swarm volume inspect NAME",
      .page = "../replicated-volumes.md" },
    { .name = "service-down",
      .severity = SW_PROBLEM_ERROR,
      .object = SW_PROBLEM_OF_SERVICE,
      .check = "services",
      .subject = "Service",
      .predicate = "has no healthy task",
      .meaning = "No task of the service is healthy, and a replica has had none for 10 minutes or "
                 "waits for its data on a node that is down.",
      .remedy = "Find out why its tasks wait or fail, and remove the cause. If it is not needed, "
                "run \"swarm service stop NAME\".",
      .command = "swarm service why NAME",
      .page = "problems.md#missing-tasks" },
    { .name = "crash-loop",
      .code = "loop",
      .severity = SW_PROBLEM_ERROR,
      .object = SW_PROBLEM_OF_SERVICE,
      .check = "services",
      .subject = "Service",
      .predicate = "is in a crash loop",
      .meaning = "A replica has failed three times within 5 minutes; rapid restarts after exit "
                 "code 0 count as failures. It ends after 5 minutes without a failure, or with an "
                 "update of the tasks. Four failures up to 30 minutes apart count too, until there "
                 "is none for twice the longest interval.",
      .remedy =
          "Remove the cause of the failures. Undo a deploy with \"swarm stack rollback STACK\", "
          "and another update with \"swarm service rollback NAME\".",
      .command = "swarm service why NAME" },
    { .name = "replicas-failed",
      .code = "failed",
      .severity = SW_PROBLEM_ERROR,
      .object = SW_PROBLEM_OF_SERVICE,
      .check = "services",
      .subject = "Service",
      .predicate = "has failed replicas",
      .meaning = "Replicas have failed and will not be restarted. For a scheduled job: the latest "
                 "run that has ended failed, timed out, skipped a busy node or was replaced by the "
                 "next one; it ends with a successful run.",
      .remedy = "Remove the cause of the failures, and start the tasks again.",
      .command = "swarm service why NAME" },
    { .name = "stack-failed",
      .severity = SW_PROBLEM_ERROR,
      .object = SW_PROBLEM_OF_STACK,
      .check = "services",
      .subject = "Stack",
      .predicate = "has failed",
      .meaning = "The last deploy or rollback has failed, and was not withdrawn, or its withdrawal "
                 "has failed too. "
                 "It ends when all its services work, or with the next deploy or rollback.",
      .remedy =
          "Remove the cause and deploy again, or return to an earlier revision with \"swarm stack "
          "rollback NAME\". That does not undo migrations or other changes of data.",
      .command = "swarm stack history NAME" },
    { .name = "route-failing",
      .code = "route",
      .severity = SW_PROBLEM_ERROR,
      .object = SW_PROBLEM_OF_SERVICE,
      .check = "https",
      .subject = "Service",
      .predicate = "has a route that does not work",
      .meaning = "An HTTPS route is invalid, belongs to another service, or leads to a port on "
                 "which nothing listens, or nearly all of its requests fail.",
      .remedy = "Correct the route, the port on which the service listens, or the fault in the "
                "application.",
      .command = "swarm route ls",
      .page = "https.md#problems" },
    { .name = "address-failing",
      .code = "address",
      .severity = SW_PROBLEM_ERROR,
      .object = SW_PROBLEM_OF_ADDRESS,
      .check = "addresses",
      .subject = "Address",
      .predicate = "has a problem",
      .meaning = "No node holds a floating address, or it could not fail over.",
      .remedy = "Make another node able to hold the address, or remove it from a machine outside "
                "the cluster.",
      .command = "swarm address ls",
      .page = "addresses.md#problems" },
    { .name = "restore-held",
      .code = "held",
      .severity = SW_PROBLEM_ERROR,
      .object = SW_PROBLEM_OF_CLUSTER,
      .check = "restore",
      .subject = "The cluster",
      .predicate = "is not fully in service after a restore",
      .meaning = "A restored cluster still has holds. Its alert is sent only after the alerts were "
                 "released.",
      .remedy = "After a practice restore, leave it so. Otherwise make sure that the old "
                "cluster is off, and then run \"swarm snapshot release\".",
      .command = "swarm snapshot release --help",
      .page = "restore.md#holds" },
    { .name = "backup-failing",
      .code = "backup",
      .severity = SW_PROBLEM_ERROR,
      .object = SW_PROBLEM_OF_CLUSTER,
      .check = "backups",
      .subject = "Backup schedule",
      .predicate = "is failing",
      .meaning = "A backup has failed, is partial or is late, or its repository is damaged or "
                 "cannot be checked and pruned. It ends with the next good run, or when the "
                 "schedule is turned off.",
      .remedy = "Remove the cause, and make a backup with \"swarm snapshot create\".",
      .command = "swarm snapshot status",
      .page = "backups.md#a-run" },
    { .name = "certificate-failing",
      .code = "certificate",
      .severity = SW_PROBLEM_ERROR,
      .object = SW_PROBLEM_OF_HOST,
      .check = "https",
      .subject = "Host",
      .predicate = "has a certificate problem",
      .meaning = "A host's TLS certificate cannot be obtained, renewed or revoked, or you must "
                 "replace it.",
      .remedy = "Check that the name resolves to the cluster and that ports 80 and 443 are open, "
                "or add a new certificate.",
      .command = "swarm cert ls",
      .page = "certificates.md#problems" },
    { .name = "runs-skipped",
      .code = "skipped",
      .severity = SW_PROBLEM_ERROR,
      .object = SW_PROBLEM_OF_SERVICE,
      .check = "jobs",
      .subject = "Job",
      .predicate = "has skipped runs",
      .meaning = "A scheduled job has skipped a run, usually because the previous one hangs; it "
                 "ends when a later run succeeds. A missed deadline and an invalid schedule also "
                 "count. With the overlap policy \"wait\", it begins when a second run is due.",
      .remedy = "End the run that hangs, and give the job a time limit.",
      .command = "swarm service runs NAME",
      .page = "jobs.md" },
    { .name = "volume-differed",
      .code = "differed",
      .severity = SW_PROBLEM_ERROR,
      .object = SW_PROBLEM_OF_VOLUME,
      .check = "volumes",
      .subject = "Volume",
      .predicate = "had copies that differed",
      .meaning = "A comparison has found that the copies of a replicated volume differ. The blocks "
                 "that the repair has overwritten are kept.",
      .remedy =
          "Check the data, and then delete the kept blocks with \"swarm volume verify --discard\".",
      .command = "swarm volume inspect NAME",
      .page = "replicated-volumes.md#comparing-the-copies" },
    { .name = "proxy-missing",
      .severity = SW_PROBLEM_ERROR,
      .object = SW_PROBLEM_OF_CLUSTER,
      .check = "https",
      .subject = "The cluster",
      .predicate = "has no node for the HTTPS proxy",
      .meaning = "HTTPS is enabled, and all nodes that could run the proxy are drained or down, so "
                 "no route works.",
      .remedy = "Make a manager, or a worker with the label swarm.https=true, active.",
      .command = "swarm https status",
      .page = "../https.md" },
    { .name = "update-rolled-back",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_SERVICE,
      .check = "services",
      .subject = "Service",
      .predicate = "was rolled back",
      .meaning = "An update has failed, and the cluster has returned the service to its earlier "
                 "specification. It ends with the next update.",
      .remedy = "Deploy a corrected version. To keep the earlier one, run \"swarm service update "
                "NAME\".",
      .command = "swarm service why NAME" },
    { .name = "port-closed",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_SERVICE,
      .check = "services",
      .subject = "Service",
      .predicate = "has a port that a firewall closes",
      .meaning =
          "A port has no address, and a node's firewall drops incoming connections by default.",
      .remedy =
          "To open it to every machine, set the service label swarm.host-ip.PORT=*. To keep it "
          "closed, set that label to 127.0.0.1. A rule of the firewall does not open it.",
      .command = "swarm service inspect --pretty NAME",
      .page = "../firewalls.md#opening-a-published-port" },
    { .name = "port-unrestricted",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_SERVICE,
      .check = "services",
      .subject = "Service",
      .predicate = "has a port that is not restricted",
      .meaning = "A port of a database, or one behind a firewall, has no address but is open to "
                 "every machine, because an upgrade closes no port. The next deploy is refused.",
      .remedy = "Set the service label swarm.host-ip.PORT to 127.0.0.1 to close the port, or to * "
                "to keep it open.",
      .command = "swarm service inspect --pretty NAME",
      .page = "../networking.md#publishing-on-one-address" },
    { .name = "disk-filling",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_NODE,
      .source = SW_PROBLEM_REPORTED,
      .check = "disk",
      .subject = "Node",
      .predicate = "has a disk that is filling",
      .meaning =
          "A file system with the node's state or volumes is running out of blocks or inodes.",
      .remedy = "Delete what fills it, or enlarge it.",
      .command = "swarm system df",
      .page = "problems.md#node-problems" },
    { .name = "manager-disk-low",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_NODE,
      .source = SW_PROBLEM_REPORTED,
      .check = "quorum",
      .subject = "Manager",
      .predicate = "has almost no disk space",
      .meaning = "The manager will soon be unable to store changes.",
      .remedy = "Free some space on the file system of its state directory.",
      .command = "swarm doctor ID" },
    { .name = "volume-degraded",
      .code = "degraded",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_VOLUME,
      .check = "volumes",
      .subject = "Volume",
      .predicate = "has only one current copy",
      .meaning = "A replicated volume has had only one current copy for 15 seconds. Pending for 30 "
                 "minutes while its standby is drained.",
      .remedy = "Bring its standby back, or add a node that can hold a copy.",
      .command = "swarm volume inspect NAME",
      .page = "../replicated-volumes.md" },
    { .name = "volume-conflict",
      .code = "conflict",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_VOLUME,
      .check = "volumes",
      .subject = "Volume",
      .predicate = "has a diverged copy",
      .meaning =
          "A former primary of a replicated volume may have writes that the present one lacks.",
      .remedy = "Back up the volume, and choose a copy with \"swarm volume promote\". The data of "
                "the other one is lost.",
      .command = "swarm volume inspect NAME",
      .page = "replicated-volumes.md#diverged-copies" },
    { .name = "volume-not-converted",
      .code = "unconverted",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_VOLUME,
      .check = "volumes",
      .subject = "Volume",
      .predicate = "was not converted",
      .meaning = "The leader has canceled a failing conversion. It ends after an hour, or with the "
                 "next conversion.",
      .remedy = "Remove the cause, and run \"swarm volume convert\" again.",
      .command = "swarm volume ls --all-nodes",
      .page = "replicated-volumes.md#conversions" },
    { .name = "volume-primary-failed",
      .code = "faulty",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_VOLUME,
      .check = "volumes",
      .subject = "Volume",
      .predicate = "had a primary that could not serve",
      .meaning = "The primary of a replicated volume could not serve it within the last hour.",
      .remedy = "Check the disk and the kernel's log of that node.",
      .command = "swarm volume inspect NAME",
      .page = "replicated-volumes.md#a-primary-that-cannot-serve" },
    { .name = "volume-not-drained",
      .code = "unmoved",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_VOLUME,
      .check = "volumes",
      .subject = "Volume",
      .predicate = "cannot leave its drained node",
      .meaning = "The primary of a replicated volume is drained, and no other node can take over "
                 "or a local volume of its task would stay behind.",
      .remedy = "Remove the cause, or make the node active again.",
      .command = "swarm volume inspect NAME",
      .page = "../replicated-volumes.md" },
    { .name = "volume-not-compared",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_VOLUME,
      .check = "volumes",
      .subject = "Volume",
      .predicate = "is overdue for a comparison of its copies",
      .meaning = "No comparison of the copies of a replicated volume has ended for 37 days.",
      .remedy = "Run \"swarm volume verify\", which shows its progress or why it cannot start.",
      .command = "swarm volume inspect NAME",
      .page = "replicated-volumes.md#comparing-the-copies" },
    { .name = "volume-no-failover",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_VOLUME,
      .check = "volumes",
      .subject = "Volume",
      .predicate = "may be unable to fail over",
      .meaning = "A replicated volume is `pinned` or `unverified`. Pending for 30 minutes, or for "
                 "a day while it is unverified.",
      .remedy =
          "Let its services run on its standby, without local volumes and written folders, or "
          "let the comparison of its copies finish.",
      .command = "swarm volume inspect NAME",
      .page = "replicated-volumes.md" },
    { .name = "volume-full",
      .code = "full",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_VOLUME,
      .check = "volumes",
      .subject = "Volume",
      .predicate = "is nearly full",
      .meaning =
          "A replicated volume has used 90% of its space or of its inodes. It ends below 85%.",
      .remedy = "Delete some files, or enlarge it with \"swarm volume resize\".",
      .command = "swarm volume inspect NAME",
      .page = "../replicated-volumes.md" },
    { .name = "backup-pause-long",
      .code = "backup-pause",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_CLUSTER,
      .check = "backups",
      .subject = "Backup schedule",
      .predicate = "causes a long pause",
      .meaning =
          "The last backup paused containers for long, by default 3 seconds or more. Backups "
          "fail once the pause reaches its limit. It ends with a backup that has no such pause.",
      .remedy =
          "Set the label \"swarm.backup.archive\" for a database, or \"swarm.backup=live\" for "
          "uploads or logs. To accept the pause, set \"swarm.backup.max-pause\" to more than 20 "
          "times its length.",
      .command = "swarm snapshot status",
      .page = "backups.md#long-pauses" },
    { .name = "drain-blocked",
      .code = "drain",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_NODE,
      .check = "volumes",
      .subject = "Node",
      .predicate = "cannot be drained",
      .meaning = "A task has to leave a node that is drained or no longer meets its constraints, "
                 "but its data cannot be moved. The task stays there, and the move is retried.",
      .remedy = "Remove the cause, or undo the change that excludes the node. With the service "
                "labels swarm.drain-volume=leave and swarm.lost-volume=new, the task starts "
                "elsewhere without its data.",
      .command = "swarm volume moves",
      .page = "../data.md" },
    { .name = "update-paused",
      .code = "paused",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_SERVICE,
      .check = "services",
      .subject = "Service",
      .predicate = "has a paused update",
      .meaning = "An update or a rollback is paused after a failure. A canary that awaits "
                 "promotion does not count.",
      .remedy =
          "If the cause is gone, continue with \"swarm service update NAME\". Otherwise deploy "
          "a corrected version, or run \"swarm service rollback NAME\".",
      .command = "swarm service why NAME" },
    { .name = "service-degraded",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_SERVICE,
      .check = "services",
      .subject = "Service",
      .predicate = "has too few healthy tasks",
      .meaning = "A replica has had no healthy task for 10 minutes, while others work.",
      .remedy = "Find out why its tasks wait or fail, and remove the cause.",
      .command = "swarm service why NAME",
      .page = "problems.md#missing-tasks" },
    { .name = "replicas-waiting",
      .code = "waiting",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_SERVICE,
      .check = "services",
      .subject = "Service",
      .predicate = "has replicas that cannot start",
      .meaning = "Replicas cannot be scheduled or prepared, wait for the node that has their "
                 "volume, or have not started within 10 minutes and the start period of their "
                 "health check. A wait for a dependency, a "
                 "stopping task, a lease or a volume move counts after 10 minutes, and one for a "
                 "dependency that is missing or stopped after 1 minute.",
      .remedy = "Provide what they wait for, or change the service.",
      .command = "swarm service why NAME" },
    { .name = "node-left",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_NODE,
      .check = "nodes",
      .subject = "Node",
      .predicate = "has left the swarm",
      .meaning = "The machine has run \"swarm leave\", but its entry remains. Pending for 30 "
                 "minutes, unless it is still a manager.",
      .remedy = "Let the machine join again, or remove the entry with \"swarm node rm\" and its "
                "ID, after \"swarm node demote\" "
                "if it was a manager.",
      .command = "swarm node inspect --pretty ID" },
    { .name = "node-disconnected",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_NODE,
      .check = "nodes",
      .subject = "Node",
      .predicate = "is disconnected",
      .meaning = "The machine is running, but its swarmd does not answer. Its tasks are kept for "
                 "90 seconds, during which this is pending; then the node is down. A node whose "
                 "release is too old is refused, and keeps its tasks.",
      .remedy = "Start swarmd on it, and check that it reaches the managers. If it is refused, "
                "upgrade it.",
      .command = "swarm doctor" },
    { .name = "clock-wrong",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_NODE,
      .source = SW_PROBLEM_REPORTED,
      .check = "clocks",
      .subject = "Node",
      .predicate = "has a wrong clock",
      .meaning = "The node's clock differs from those of the other nodes. From an hour on, new "
                 "certificates are refused.",
      .remedy = "Run \"timedatectl set-ntp true\" on the node.",
      .command = "swarm node inspect --pretty ID" },
    { .name = "node-warning",
      .code = "warning",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_NODE,
      .check = "nodes",
      .subject = "Node",
      .predicate = "has a warning",
      .meaning = "The node has a problem that keeps no task away.",
      .remedy = "Remove the cause that the node names.",
      .command = "swarm doctor ID",
      .page = "problems.md#node-problems" },
    { .name = "https-address-missing",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_CLUSTER,
      .check = "https",
      .subject = "The cluster",
      .predicate = "serves HTTPS on no address",
      .meaning = "Ports 80 and 443 are published only on addresses that no ready node has. Pending "
                 "for half a minute.",
      .remedy = "Name an address of a node's interface, which behind NAT is the private one.",
      .command = "swarm https status",
      .page = "health.md" },
    { .name = "https-failing",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_NODE,
      .source = SW_PROBLEM_REPORTED,
      .check = "https",
      .subject = "Node",
      .predicate = "does not serve HTTPS",
      .meaning =
          "For half a minute, the node's requests through its own port 80 or 443 have reached "
          "no proxy, although one is running.",
      .remedy = "Check the node's firewall and its paths to the nodes with a proxy.",
      .command = "swarm https status",
      .page = "../failover.md" },
    { .name = "proxy-failing",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_CLUSTER,
      .check = "https",
      .subject = "The cluster",
      .predicate = "has too few HTTPS proxies",
      .meaning = "HTTPS is enabled, and fewer than two active nodes can run the proxy, although "
                 "the cluster has more. Pending for 30 minutes if one can.",
      .remedy = "Let another node run the proxy.",
      .command = "swarm https status",
      .page = "../https.md" },
    { .name = "webhook-failing",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_WEBHOOK,
      .check = "alerts",
      .subject = "Webhook",
      .predicate = "does not get its messages",
      .meaning = "The last attempt to reach a webhook has failed. Pending for 10 minutes. It ends "
                 "with a delivery, or a day after the last attempt.",
      .remedy = "Repair the server, or replace the webhook with \"swarm alert rm\" and \"swarm "
                "alert add\".",
      .command = "swarm alert ls",
      .page = "alerts.md" },
    { .name = "ca-rotation-unfinished",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_CLUSTER,
      .check = "certificates",
      .subject = "The cluster",
      .predicate = "has not finished a rotation of its root CA",
      .meaning = "A rotation ends when every node has a new certificate. Pending for an hour.",
      .remedy = "Start the nodes that are down. Remove only those that are gone for good.",
      .command = "swarm node ls",
      .page = "../security.md" },
    { .name = "versions-mixed",
      .severity = SW_PROBLEM_WARNING,
      .object = SW_PROBLEM_OF_CLUSTER,
      .check = "versions",
      .subject = "The cluster",
      .predicate = "has nodes of different versions",
      .meaning = "Not all nodes have been upgraded, so deploys may be refused. "
                 "Pending for a week.",
      .remedy = "Run \"swarm node upgrade --all\" with the package of the newest version.",
      .command = "swarm node ls",
      .page = "../upgrading.md" },
    { .name = NULL },
};

const char *sw_problem_code(const struct sw_problem_kind *k)
{
    return k->code != NULL ? k->code : k->name;
}

const struct sw_problem_kind *sw_problem_kind_by_name(const char *name)
{
    for (const struct sw_problem_kind *k = sw_problem_kinds; k->name != NULL; k++) {
        if (strcmp(k->name, name) == 0)
            return k;
    }
    return NULL;
}

const struct sw_problem_kind *sw_problem_kind_by_code(const char *code)
{
    for (const struct sw_problem_kind *k = sw_problem_kinds; k->name != NULL; k++) {
        if (strcmp(sw_problem_code(k), code) == 0)
            return k;
    }
    return NULL;
}

const char *sw_problem_severity_name(enum sw_problem_severity severity)
{
    return severity == SW_PROBLEM_ERROR ? "error" : "warning";
}

const char *sw_problem_object_name(enum sw_problem_object object)
{
    static const char *const names[] = {
        [SW_PROBLEM_OF_CLUSTER] = "cluster", [SW_PROBLEM_OF_NODE] = "node",
        [SW_PROBLEM_OF_SERVICE] = "service", [SW_PROBLEM_OF_VOLUME] = "volume",
        [SW_PROBLEM_OF_ADDRESS] = "address", [SW_PROBLEM_OF_HOST] = "host",
        [SW_PROBLEM_OF_WEBHOOK] = "webhook", [SW_PROBLEM_OF_STACK] = "stack",
    };

    return names[object];
}

static bool is_plain_word(const char *s)
{
    size_t n = strspn(s, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-");

    return n > 0 && n <= NAME_MAX_BYTES && s[n] == '\0' && s[0] != '-';
}

void sw_problem_command(const struct sw_problem_kind *k, const char *name, const char *id,
                        struct sw_buf *out)
{
    const char *last = strrchr(k->command, ' ') + 1;
    const char *value = strcmp(last, "NAME") == 0 ? name : strcmp(last, "ID") == 0 ? id : "";

    sw_buf_add(out, k->command, (size_t)(last - k->command));
    sw_buf_puts(out, is_plain_word(value) ? value : last);
}

void sw_problem_remedy(const struct sw_problem_kind *k, const char *name, struct sw_buf *out)
{
    const char *rest = k->remedy;

    for (const char *at; is_plain_word(name) && (at = strstr(rest, "NAME")) != NULL;
         rest = at + strlen("NAME"))
        sw_buf_printf(out, "%.*s%s", (int)(at - rest), rest, name);
    sw_buf_puts(out, rest);
}
