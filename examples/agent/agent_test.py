"""The agent in virtual time."""

import asyncio
from datetime import timedelta

import pytest

import model
import troupe
from agent import Chat, app, reply
from model import Message
from troupe.testing import explore


@pytest.fixture
def sim(troupe_simulation):
    return troupe_simulation(app)


def say(sim, text, chat="c"):
    """Returns the reply's run."""
    ref = sim.client.ref(Chat, chat)
    cursor = ref.read(Chat.show).cursor
    ref.call(Chat.say, text)
    return sim.client.workflow(reply, next(e.value.run for e in ref.watch(cursor) if e.value.run))


def transcript(sim, chat="c", before=None):
    page = sim.client.ref(Chat, chat).call(Chat.show, before)
    return (transcript(sim, chat, page.first) if page.first else []) + page.messages


def test_a_long_conversation_is_kept_and_the_model_gets_its_end(sim):
    sim.stub("model", lambda recent: (f"from {recent.first}", []))
    for number in range(12):
        say(sim, str(number)).result()
    messages = transcript(sim)
    assert [int(message.text) for message in messages[::2]] == list(range(12))
    assert messages[-1].text == "from 3"


def test_summaries_of_all_chats_share_the_limit(sim):
    running = peak = 0

    async def summarize(document):
        nonlocal running, peak
        running += 1
        peak = max(peak, running)
        await asyncio.sleep(2)
        running -= 1
        return document.split()[0]

    sim.stub("summarize", summarize)
    sim.start_worker()
    for run in [say(sim, "Summarize March", chat) for chat in "abc"]:
        run.result()
    assert peak == 3
    assert Message("result", "Sales\nRefunds\nSupport\nThe\nTwo") in transcript(sim)


def test_the_draft_of_a_retry_replaces_the_failed_one(sim, monkeypatch):
    async def stream(history):
        for token in (f"attempt {troupe.attempt().number}", "!"):
            await asyncio.sleep(1)
            yield token
        if troupe.attempt().number == 1:
            raise ConnectionError

    monkeypatch.setattr(model, "stream", stream)
    drafts = (event.value.data["text"] for event in say(sim, "Hello").watch() if event.value.step)
    for expected in ("attempt 1", "attempt 1!", "attempt 2", "attempt 2!"):
        assert next(drafts) == expected


def test_stop_interrupts_the_model(sim):
    run = say(sim, "Hello")
    next(event for event in run.watch() if event.value.step)
    sim.client.ref(Chat, "c").call(Chat.stop)
    with pytest.raises(troupe.Error, match="the run was cancelled"):
        run.result()
    assert transcript(sim) == [Message("user", "Hello"), Message("notice", "Stopped.")]


def test_stop_frees_the_chat_even_before_the_reply_begins(sim):
    async def say_and_stop():
        chat = sim.async_client.ref(Chat, "c")
        await asyncio.gather(chat.call(Chat.say, "Hello"), chat.call(Chat.stop))

    asyncio.run(say_and_stop())
    sim.advance(timedelta(seconds=10))
    assert transcript(sim)[-1] == Message("notice", "Stopped.")


def test_an_approval_expires(sim):
    say(sim, "Email ann@example.com")
    sim.advance(timedelta(hours=25))
    with pytest.raises(troupe.Error, match="not waiting"):
        sim.client.ref(Chat, "c").call(Chat.decide, 2, ok=True)


def try_approvals(t):
    sent = set()
    requests = {2: "ann@example.com", 4: "bo@example.com"}  # By the numbers of their messages.

    def email(address):
        sent.add(address)
        return "Sent."

    t.stub("email", email)
    say(t, "Email ann@example.com and bo@example.com")
    next(event for event in t.client.ref(Chat, "c").watch() if event.value.pending)
    t.may_call(Chat, ["c"], Chat.decide, number=lambda: t.pick([2, 2, 2, 4]),
               ok=lambda: t.pick([True, True, False]))

    t.run()

    approved = {requests[call.arguments["number"]] for call in t.results(Chat, Chat.decide)
                if call.arguments["ok"] and not (call.error and call.error.code == "refused")}
    t.check("only approved emails are sent", sent <= approved, sent - approved)


def test_no_plan_sends_an_email_without_approval():
    # A step whose retries end may have taken effect, so it is a dead letter.
    explore("approvals", app, try_approvals, seeds=10, allow_dead_letters=True)  # Try more seeds.


def try_stopping(t):
    t.may_call(Chat, ["c"], Chat.say,
               text=lambda: t.pick(["Summarize orders", "Email ann@example.com"]))
    t.may_call(Chat, ["c"], Chat.stop)
    t.may_call(Chat, ["c"], Chat.decide, number=2, ok=True)
    t.may_fail("model")
    t.may_fail("summarize")
    t.always(Chat, "only a running reply needs approval", lambda chat: chat.run or not chat.pending)

    t.run()

    t.check("every reply ends", not any(chat.run for chat in t.actors(Chat).values()))


def test_no_plan_leaves_a_chat_busy():
    explore("stopping", app, try_stopping, seeds=10, allow_dead_letters=True)
