# SPDX-License-Identifier: Apache-2.0
"""Jobs with a schedule."""
import contextlib
import datetime
import shutil
import signal
import subprocess
import zoneinfo

import pytest

from helpers.cli import swarm
from helpers.clocks import Clocks
from helpers.lab import make_lab, wait_for
from helpers.earlier import TODAYS

STACK = """\
services:
  report:
    image: busybox:1
    command: ["true"]
    deploy:
      mode: global-job
      labels:
        swarm.cron: "%s"
        swarm.cron.timezone: America/New_York
"""


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("cron", 3, 3)
    yield lab
    lab.down()


def create(lab, name, schedule, **settings):
    labels = {"swarm.cron": schedule, **{"swarm.cron." + key: value for key, value in settings.items()}}
    lab.api("POST", "/services/create", {
        "Name": name, "Labels": labels, "Mode": {"ReplicatedJob": {}},
        "TaskTemplate": {"ContainerSpec": {"Image": "busybox:1", "Command": ["true"]}}})


def time_of(text):
    return datetime.datetime.fromisoformat(text.replace("Z", "+00:00"))


def runs(lab, name, state=None, node=1):
    return [run for run in lab.service(name, node)["CronStatus"]["Runs"] if state in (None, run["State"])]


def next_run(lab, name, zone):
    return time_of(lab.service(name)["CronStatus"]["NextRunAt"]).astimezone(zoneinfo.ZoneInfo(zone))


def distant_month():
    return (datetime.date.today().month + 5) % 12 + 1


def test_clients_return_before_the_first_run_and_updates_start_none(lab, tmp_path):
    schedule = f"30 4 1 {distant_month()} *"
    lab.docker("service", "create", "--no-resolve-image", "--name", "yearly", "--mode", "replicated-job",
               "--label", f"swarm.cron={schedule}", "--label", "swarm.cron.timezone=Asia/Kathmandu",
               "busybox:1", "true")
    assert next_run(lab, "yearly", "Asia/Kathmandu").strftime("%d %H:%M") == "01 04:30"
    lab.docker("service", "update", "--no-resolve-image", "--force", "yearly")
    assert "next run" in swarm(lab, "service", "update", "--cron-timezone", "Africa/Casablanca", "yearly").stdout
    assert next_run(lab, "yearly", "Africa/Casablanca").strftime("%d %H:%M") == "01 04:30"
    lab.docker("service", "rollback", "yearly")
    assert next_run(lab, "yearly", "Asia/Kathmandu").strftime("%d %H:%M") == "01 04:30"
    (tmp_path / "stack.yml").write_text(STACK % schedule)
    swarm(lab, "stack", "deploy", "--detach=false", "--resolve-image=never", "-c", str(tmp_path / "stack.yml"), "books")
    assert next_run(lab, "books_report", "America/New_York").strftime("%d %H:%M") == "01 04:30"
    assert lab.tasks("yearly") == [] and lab.tasks("books_report") == []


def test_removing_the_schedule_is_refused(lab, tmp_path):
    file = tmp_path / "stack.yml"
    file.write_text(STACK % f"0 0 1 {distant_month()} *")
    swarm(lab, "stack", "deploy", "--resolve-image=never", "-c", str(file), "purge")
    file.write_text(STACK.split("      labels:")[0])
    for command in (("stack", "deploy", "--resolve-image=never", "-c", str(file), "purge"),
                    ("service", "update", "--label-rm", "swarm.cron", "--label-rm", "swarm.cron.timezone",
                     "purge_report")):
        assert "swarm service stop purge_report" in swarm(lab, *command, fails=True).stderr
    assert "swarm.cron" in lab.service("purge_report")["Spec"]["Labels"] and lab.tasks("purge_report") == []


def test_constraints_that_no_node_meets_cause_a_warning_before_the_first_run(lab):
    r = swarm(lab, "service", "create", "--no-resolve-image", "--name", "unplaced", "--mode", "replicated-job",
              "--cron", f"0 0 1 {distant_month()} *", "--constraint", "node.labels.dumps==true", "busybox:1", "true")
    assert "no node meets the constraints (node.labels.dumps==true)" in r.stderr
    swarm(lab, "node", "update", "--label-add", "dumps=true", "node1")
    assert "constraints" not in swarm(lab, "service", "update", "--env-add", "A=1", "unplaced").stderr
    swarm(lab, "service", "rm", "unplaced")


def test_job_with_an_invalid_schedule_is_refused(lab, tmp_path):
    file = tmp_path / "stack.yml"
    for text, line, message in ((STACK % "0 25 * * *", 8, 'swarm.cron: invalid hour "25"'),
                                ((STACK % "* * * * * *").replace("York", "Yrok"), 9, "no such time zone")):
        file.write_text(text)
        said = swarm(lab, "stack", "deploy", "-c", str(file), "wrong", fails=True).stderr
        assert f"stack.yml:{line}: label" in said and said.count(message) == 1, said
    assert "wrong" not in swarm(lab, "service", "ls").stdout + swarm(lab, "network", "ls").stdout
    assert 'write "UTC"' in swarm(lab, "service", "create", "--cron", "@daily", "--cron-timezone", "utc", "busybox:1",
                                  fails=True).stderr


def test_next_run_gets_the_new_content_of_a_secret(lab):
    swarm(lab, "secret", "create", "word", "-", stdin="old")
    swarm(lab, "service", "create", "--no-resolve-image", "--name", "reader", "--cron", "* * * * * *",
          "--secret", "word", "busybox:1", "grep", "new", "/run/secrets/word")
    assert "non-zero exit (1)" in wait_for("a failed run", lambda: runs(lab, "reader", "failed"), 60)[0]["Message"]
    swarm(lab, "secret", "update", "word", "-", stdin="new")
    wait_for("a run that completes", lambda: runs(lab, "reader", "complete"), 60)
    swarm(lab, "service", "stop", "reader")
    wait_for("a skipped firing", lambda: "service was stopped" in swarm(lab, "service", "runs", "reader").stdout, 60)
    swarm(lab, "service", "rm", "reader")


def create_yearly(lab, name, script, *options):
    swarm(lab, "service", "create", "--no-resolve-image", "--name", name, "--stop-signal", "KILL",
          "--cron", f"CRON_TZ=Asia/Tokyo 30 4 1 {distant_month()} ?", *options, "busybox:1", "sh", "-c", script)


def run_now(lab, *args):
    return swarm(lab, "service", "run", *args, check=False)


def replicas(lab, name):
    return swarm(lab, "service", "ls", "--filter", f"name={name}", "--format", "{{.Replicas}}").stdout.strip()


@contextlib.contextmanager
def following(lab, name, output, node=1):
    """Yields a "service run" that has written its first output to a file."""
    command = [TODAYS + "/swarm", "-H", "unix://" + lab.sock(node), "service", "run", name]
    with open(output, "w") as out, subprocess.Popen(command, stdout=out) as client:
        try:
            wait_for("output", output.read_text, 60)
            yield client
        finally:
            client.kill()


def test_run_prints_the_output_of_one_run_and_returns_its_status(lab):
    create_yearly(lab, "dump", "seq 3000; printf end; echo note >&2; exit $CODE", "--env", "CODE=0")
    assert replicas(lab, "dump") == "0/0 (scheduled)"
    output = "".join(f"{i + 1}\n" for i in range(3000)) + "end"
    r = run_now(lab, "dump")
    assert (r.returncode, r.stderr, r.stdout) == (0, "note\n", output)
    assert replicas(lab, "dump") == "0/0 (1/1 completed)"
    swarm(lab, "service", "update", "--env-add", "CODE=7", "dump")
    r = run_now(lab, "dump")
    assert (r.returncode, r.stdout) == (7, output) and "run 2 of dump: task: non-zero exit (7)" in r.stderr
    assert replicas(lab, "dump") == "0/0 (last run failed)"
    assert lab.service("dump")["CronStatus"]["LastSuccessAt"] == runs(lab, "dump")[0]["EndedAt"]
    assert next_run(lab, "dump", "Asia/Tokyo").strftime("%d %H:%M") == "01 04:30"
    assert swarm(lab, "service", "runs", "dump").stdout.count("(manual)") == 2
    assert "dump: task: non-zero exit (7)" in swarm(lab, "doctor", check=False).stdout
    swarm(lab, "service", "stop", "dump")
    dump, = (s for s in lab.api("GET", "/services?status=true") if s["Spec"]["Name"] == "dump")
    assert "RunFailed" not in dump["ServiceStatus"]


def test_run_of_a_global_job_with_a_terminal_names_the_nodes(lab):
    create_yearly(lab, "everywhere", "echo one; printf two", "--mode", "global-job", "--tty")
    lines = swarm(lab, "service", "run", "everywhere").stdout.splitlines()
    assert sorted(line.split("@")[1] for line in lines) == [
        f"node{i} | {word}" for i in (1, 2, 3) for word in ("one", "two")]


def test_global_job_continues_on_the_other_nodes_while_one_task_hangs(lab):
    swarm(lab, "service", "create", "--no-resolve-image", "--name", "partial", "--mode", "global-job",
          "--stop-signal", "KILL", "--cron", "*/2 * * * * *", "--env", "NODE={{.Node.Hostname}}",
          "busybox:1", "sh", "-c", "[ $NODE != node2 ] || sleep 600")
    wait_for("a run without node2",
             lambda: any("skipped on node2" in r["Message"] for r in runs(lab, "partial", "failed")), 120)
    nodes = swarm(lab, "service", "ps", "--format", "{{.Node}}", "partial").stdout.split()
    assert nodes.count("node2") == 1
    swarm(lab, "service", "rm", "partial")


def test_run_of_a_job_without_a_schedule_waits_for_its_retries(lab):
    swarm(lab, "service", "create", "--no-resolve-image", "--name", "migrate", "--mode", "replicated-job",
          "--restart-max-attempts", "1", "--restart-delay", "1ms", "busybox:1", "sh", "-c", "echo try; exit 3",
          check=False)
    r = run_now(lab, "migrate")
    assert (r.returncode, r.stdout) == (3, "try\ntry\n"), r.stderr
    swarm(lab, "service", "update", "--args", "echo done", "migrate")
    assert swarm(lab, "service", "run", "migrate").stdout == "done\n"


def test_run_continues_after_an_interrupt_until_its_time_limit(lab, tmp_path):
    create_yearly(lab, "hung", "echo started; sleep 600")
    with following(lab, "hung", tmp_path / "out") as client:
        client.send_signal(signal.SIGINT)
        assert client.wait(60) == 130
    r = run_now(lab, "hung")
    assert r.returncode == 125 and "already running" in r.stderr
    swarm(lab, "service", "update", "--cron-timeout", "1s", "hung")
    wait_for("the time limit", lambda: runs(lab, "hung", "failed"), 60)
    r = run_now(lab, "hung")
    assert r.returncode == 124 and "timed out after 1s" in r.stderr


def test_run_prints_each_line_once_when_the_leader_is_killed(lab, tmp_path):
    create_yearly(lab, "long", "seq 3; until [ -e /s/go ]; do sleep 0.1; done; seq 4 6",
                  "--mount", f"type=bind,source={tmp_path},target=/s")
    leader = lab.leader()
    with following(lab, "long", tmp_path / "out", leader % 3 + 1) as client:
        lab.run("kill", leader, "swarm-manager", "KILL")
        (tmp_path / "go").touch()
        assert client.wait(120) == 0
    assert (tmp_path / "out").read_text().split() == list("123456")
    wait_for("the manager to return", lambda: lab.service("long", leader), 60)


def test_each_firing_happens_once_when_the_leader_is_killed(lab):
    create(lab, "tick", "* * * * * *", overlap="allow", history="100", timezone="Europe/Berlin")
    wait_for("a run", lambda: runs(lab, "tick", "complete"), 60)
    leader = lab.leader()
    other = leader % 3 + 1
    lab.run("kill", leader, "swarm-manager", "KILL")
    before = wait_for("a new leader", lambda: runs(lab, "tick", node=other), 60)[-1]["ScheduledAt"]
    wait_for("a later run", lambda: runs(lab, "tick", "complete", other)[-1]["ScheduledAt"] > before, 60)
    lab.update("tick", lambda spec: spec["Labels"].update({"swarm.cron": f"0 0 1 {distant_month()} *"}), other)
    wait_for("the runs to end", lambda: not runs(lab, "tick", "running", other), 60)
    history = runs(lab, "tick", node=other)
    seconds = [second for run in history for second in range(
        int(time_of(run["ScheduledAt"]).timestamp()),
        int(time_of(run.get("LastScheduledAt", run["ScheduledAt"])).timestamp()) + 1)]
    assert seconds == list(range(seconds[0], seconds[-1] + 1))
    assert sorted(task["JobIteration"]["Index"] for task in lab.tasks("tick", other)) == [
        run["JobIteration"]["Index"] for run in history if "JobIteration" in run]
    wait_for("the manager to return", lambda: lab.service("tick", leader), 60)


def test_no_firing_is_lost_or_repeated_when_the_clock_jumps():
    lab = make_lab("cronclock", 1)
    clocks = Clocks(lab)
    try:
        lab.run("kill", 1, "all")
        clocks.start(1, 0)
        wait_for("the manager", lab.nodes, 60)
        create(lab, "hourly", f"{(datetime.datetime.now(datetime.timezone.utc).minute + 10) % 60} * * * *")
        first = next_run(lab, "hourly", "UTC")
        clocks.set(1, 24 * 3600 + 900)
        wait_for("tomorrow's run", lambda: runs(lab, "hourly", "complete"), 60)
        clocks.set(1, 0)
        wait_for("the schedule to follow the clock", lambda: next_run(lab, "hourly", "UTC") == first, 60)
        clocks.set(1, 23 * 3600 + 900)
        wait_for("the second run", lambda: len(runs(lab, "hourly", "complete")) == 2, 60)
        assert [time_of(run["ScheduledAt"]) - first for run in runs(lab, "hourly", "complete")] == [
            datetime.timedelta(hours=24), datetime.timedelta(hours=23)]
        assert next_run(lab, "hourly", "UTC") - first == datetime.timedelta(hours=25)
    finally:
        lab.down()
        shutil.rmtree(clocks.dir)
