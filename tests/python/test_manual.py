"""The examples of the guides run, and the reference lists every option."""

import inspect
import re
import subprocess

import httpx
import pytest
import sekali
from sekali._counts import CountOptions
from sekali._queue_models import DiscardOptions, GroupSettings, SetUpOptions
from sekali._read import EventsOptions
from sekali._work_options import WorkOptions

from support import ROOT, python, real_cluster, until
from support import example as example_of_readme

GUIDE = "from-bullmq-or-celery"


def names(*sources):
    return {
        name
        for one in sources
        for name in getattr(one, "__optional_keys__", None) or inspect.signature(one).parameters
    } - {"self", "which"}


GROUP = sekali.AsyncConsumerGroup
OPTIONS = {
    "The client": names(sekali.Sekali, sekali.AsyncSekali),
    "Publishing": names(sekali.Sekali.publish) - {"topic", "payload"},
    "Recurring jobs": names(sekali.Topic.recur) - {"name", "payload"},
    "Workers": names(WorkOptions) - names(GroupSettings),
    "Group settings": names(SetUpOptions),
    "Steering and listing jobs": names(
        DiscardOptions, GROUP.redrive, GROUP.replay, GROUP.remove, GROUP.page, GROUP.sources
    ),
    "Reading": names(EventsOptions) | {"topic"},
    "Counting": names(CountOptions) - names(EventsOptions),
    "Locks": names(sekali.Sekali.lock) - {"resource"},
    "Logging": names(sekali.LogHandler) - names(sekali.Sekali),
}


@pytest.mark.parametrize("heading", OPTIONS)
def test_the_reference_lists_every_option(heading):
    page = (ROOT / "docs/reference/client-options.md").read_text()
    section = page.split(f"\n## {heading}\n")[1].split("\n## ")[0]

    assert set(re.findall(r"^\|[^|\n]+\| `(\w+)` \|", section, re.MULTILINE)) == OPTIONS[heading]


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    """The examples have fixed topics, which other tests use too."""
    with real_cluster(tmp_path_factory.mktemp("manual"), 1) as command:
        yield command("heal")


def example(guide, name=""):
    page = (ROOT / f"docs/guides/{guide}.md").read_text()
    return re.search(rf"```python[^\n]*{name}\n(.*?)```", page, re.DOTALL)[1]


def first_line(nodes, code):
    code = code.replace("http://127.0.0.1:8001", nodes[0])
    with python(nodes, "-uc", code, stdout=subprocess.PIPE) as process:
        return process.stdout.readline().strip()


@pytest.mark.parametrize(
    ("guide", "printed"),
    [
        ("getting-started", "42"),
        ("workers", "inv-17 is for 1200"),
    ],
)
def test_the_first_example_works(nodes, guide, printed):
    assert first_line(nodes, example(guide)) == printed


def test_a_tool_that_patches_httpx_sees_the_requests_of_a_transport(nodes, topic, monkeypatch):
    paths, send, program = [], httpx.HTTPTransport.handle_request, {}

    def trace(transport, request):
        paths.append(request.url.path)
        return send(transport, request)

    monkeypatch.setattr(httpx.HTTPTransport, "handle_request", trace)
    monkeypatch.setenv("SEKALI_NODES", nodes[0])
    exec(example_of_readme("transport.py"), program)

    with program["client"] as client:
        assert client.publish(topic).outcome == "accepted"
    assert "/publish" in paths


def test_a_moved_reminder_is_scheduled_only_under_its_new_id(client):
    exec(example(GUIDE, "reminder.py"), {"client": client})

    scheduled = client.queue.group("reminders", "mailer").messages("scheduled")
    assert [message.event_id for message in scheduled] == ["visit-17-v2"]


def test_a_worker_takes_urgent_jobs(nodes, client):
    client.publish("mails.urgent", event_id="reset")
    given = "import sekali; client = sekali.Sekali(); send = lambda job: print(job.event_id)\n"

    assert first_line(nodes, given + example(GUIDE, "urgent.py")) == "reset"


def test_the_example_of_a_delay_schedules_its_job(client):
    exec(example("jobs"), {"client": client})

    assert client.get("reminders", "trial-16").run_at is not None


def test_the_example_of_a_recurring_job_begins_its_schedule(client):
    exec(example("jobs", "recurring.py"), {"client": client})

    until(lambda: list(client.events("sekali-recurring.reports.daily")))


def of_workers(*names):
    """The definitions of the first example, and then the named examples."""
    first = example("workers").split("\ninvoices.publish")[0]
    first = first.replace('"http://127.0.0.1:8001"', "")
    return "\n".join(["import pydantic", first, *(example("workers", name) for name in names)])


def test_the_unit_test_of_a_handler_passes(nodes):
    with python(nodes, "-c", of_workers("shared.py", "chain.py", "test_handler.py")) as process:
        assert process.wait() == 0


def test_the_worker_of_a_deploy_stores_its_result_and_ends_at_sigterm(nodes):
    code = of_workers("shared.py", "chain.py", "deploy.py")

    with sekali.Sekali(nodes) as client:
        client.publish("invoices", {"amount": 2**70})
        with python(
            nodes, "-c", code.replace('mail, group="mailer"', 'settle, group="g"')
        ) as worker:
            until(lambda: {"amount": 2**70} in [each.payload for each in client.events("receipts")])
            worker.terminate()

            assert worker.wait() == 0
