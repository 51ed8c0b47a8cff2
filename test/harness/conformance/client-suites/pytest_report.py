"""Hooks for the pytest of a client's suite: the same lines as mocha-report.cjs writes."""

import json
import os
import re
import socket

import pytest

ended, reason, taken = pytest.StashKey(), pytest.StashKey(), pytest.StashKey()
with open(os.environ["SUITE_LEAVES"], encoding="utf-8") as file:
    left = set(json.load(file))


def ask(command):
    """The server's answer to one command, as it came."""
    with socket.create_connection(("127.0.0.1", 6379)) as server:
        server.sendall(f"{command}\r\n".encode())
        with server.makefile("rb") as answer:
            first = answer.readline().decode()
            return answer.read(int(first[1:])).decode("latin1") if first[0] == "$" else first


def pytest_configure(config):
    """A server in cluster mode gets no tests before it has as many nodes as this option says."""
    known = re.search(r"cluster_known_nodes:(\d+)", ask("CLUSTER INFO"))
    if known:
        config.option.redis_cluster_nodes = known[1]


@pytest.hookimpl(trylast=True)
def pytest_sessionstart(session):
    """Whatever the server says of itself, it gets the tests of Redis 7.4 or of the version that
    the suite names, for a cluster or for a single server."""
    is_cluster = "SUITE_CLUSTER" in os.environ
    version = os.environ.get("SUITE_VERSION", "7.4.0")
    session.config.REDIS_INFO.update(cluster_enabled=is_cluster, version=version)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    if item.nodeid in left:
        pytest.skip("left out")
    ask("CONFIG RESETSTAT")


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_teardown(item):
    item.stash[taken] = re.findall(r"^cmdstat_([^:]+)", ask("INFO commandstats"), re.MULTILINE)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    report = (yield).get_result()
    if item.stash.get(ended, "passed") == "passed":
        item.stash[ended] = "ignored" if report.skipped else report.outcome
        item.stash[reason] = f"{report.when}: {call.excinfo.exconly()}" if call.excinfo else ""
    if report.when == "teardown" and item.stash[ended] != "ignored":
        event = dict(test=item.nodeid, kind=item.stash[ended], why=item.stash[reason])
        with open(os.environ["SUITE_REPORT"], "a", encoding="utf-8") as file:
            file.write(json.dumps(event | dict(commands=item.stash[taken])) + "\n")
