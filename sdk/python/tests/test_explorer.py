"""The explorer: what fails a trial, the report, and repeating a plan."""

import os
import re
import sys
from datetime import timedelta

import pytest

import planted_bugs
import troupe
from troupe.testing import Failure, explore

pytestmark = pytest.mark.skipif("TROUPED" not in os.environ, reason="TROUPED is not set")
mails = []


def bank(version=1, step="charge"):
    app = troupe.App("bank", version=version)

    @app.actor
    class Wallet:
        cents: int = 0

        @troupe.api
        def add(self, c: troupe.Context, cents: int) -> int:
            self.cents += cents
            c.send(Wallet, c.key, Wallet.notify)
            return self.cents

        @troupe.internal
        def notify(self, c: troupe.Context) -> None:
            mails.append(c.idempotency_key)

    @app.workflow
    async def payment(w: troupe.Workflow, cents: int) -> int:
        await w.step(step, abs, cents)
        await w.sleep(timedelta(days=1))
        return cents

    return app, Wallet, payment


app, Wallet, payment = bank()


@pytest.fixture
def report(tmp_path):
    def search(test, **options):
        with pytest.raises(Failure) as failure:
            explore("bank", app, test, **{"seeds": 200, "actions": 6, "directory": tmp_path,
                                          **options})
        return str(failure.value)

    return search


@pytest.fixture
def plan(tmp_path, monkeypatch):
    def write(*actions):
        path = tmp_path / "given.plan"
        path.write_text("\n".join(["troupe-plan 1", "exploration bank", "seed 1", *actions, ""]))
        monkeypatch.setenv("TROUPE_PLAN", str(path))

    return write


def test_a_broken_invariant_is_shrunk_explained_and_repeated(report, monkeypatch, capfd):
    def test(t, limit=0):
        t.client.ref(Wallet, "a").call(Wallet.add, 5)
        t.may_call(Wallet, ["a"], Wallet.add, lambda: t.pick([-3]))
        t.always(Wallet, "never negative", lambda key, wallet: wallet.cents >= limit)
        t.run()
        assert [call.arguments for call in t.results(Wallet, Wallet.add)] == [{"cents": -3}] * len(
            {call.value for call in t.results(Wallet, Wallet.add)})

    text = report(test, nodes=1)
    assert re.match(r'seed \d+ breaks "never negative"; shrunk from \d+ actions to 2\.', text)
    assert 'called {"cents":-3}; cents: 2 -> -1; sends notify to Wallet/a; returns -1' in text
    monkeypatch.setenv("TROUPE_PLAN", re.search(r"TROUPE_PLAN=(\S+)", text)[1])
    assert report(test, nodes=1).splitlines()[1:] == text.splitlines()[1:]
    explore("bank", app, lambda t: test(t, -1), nodes=1)
    assert "passes" in capfd.readouterr().err


def test_a_plain_assertion_shrinks_and_a_handler_can_run_again(report):
    def test(t):
        mails.clear()
        t.may_call(Wallet, ["a"], Wallet.add, cents=1)
        t.run()
        assert len(mails) == len(set(mails))

    text = report(test, nodes=1)
    assert re.match(r"seed \d+ fails an assertion \(test_explorer.py:\d+ in test\); shrunk", text)
    assert "runs again" in text


def test_a_handler_that_always_throws_is_reported_like_a_dead_letter(report, monkeypatch):
    def test(t):
        t.may_call(Wallet, ["a"], Wallet.add, cents=1)
        t.run()

    monkeypatch.setattr(sys.modules[__name__], "mails", None)
    text = report(test, nodes=1, actions=1)
    assert "keeps retrying Wallet.notify" in text and "AttributeError" in text


def test_a_check_in_a_stub_sees_a_repeated_step(report):
    def test(t):
        charges = []

        def charge(cents):
            charges.append(cents)
            t.check("charged once", len(charges) == 1, charges)

        t.stub("charge", charge)
        t.may_call(payment, ["p"], "start", cents=7)
        t.run()

    text = report(test, nodes=1)
    assert 'breaks "charged once"' in text and "attempt 1 [7] runs" in text
    assert text.endswith("failed: [7, 7]")


def test_a_timeline_shows_a_cancellation_and_the_end_of_a_run(report):
    def test(t):
        t.client.workflow(payment, "done").start(1)
        t.client.workflow(payment, "done").result()
        t.client.workflow(payment, "p").start(2)
        t.may_call(payment, ["p"], "cancel")
        t.run()
        t.check("completes", t.runs(payment)["p"].phase == "completed")

    text = report(test)
    assert "completes with 1" in text and "sleeps for 1 d" in text
    assert re.search(r"gets RunCancelled \(test_explorer.py:\d+ in payment\); fails: the run", text)


def test_an_old_worker_keeps_its_runs_after_an_upgrade_until_it_is_killed(report, plan):
    def test(t):
        t.client.workflow(payment, "p").start(7)
        t.may_upgrade(bank(2, "pay")[0])
        t.run()

    plan("+100 upgrade 10")
    explore("bank", app, test)
    plan("+100 upgrade 10", "+100 kill-worker 10")
    text = report(test)
    assert "leaves a run of payment stuck" in text and "is now effect pay" in text


def test_a_plan_applies_each_fault_of_steps_and_handlers(plan, capfd):
    def test(t):
        t.may_call(payment, list("abcdef"), "start", cents=1)
        t.may_call(Wallet, ["w"], Wallet.add, 1)
        t.may_fail("charge")
        t.stub("charge", lambda cents: keys.append(troupe.attempt().key))
        t.run()
        assert [status.phase for status in t.runs(payment).values()] == (
            ["completed"] * 5 + ["failed"])
        assert t.state(Wallet, "w").cents == 1

    keys = []
    faults = ["late charge 50", "slow charge 50", "error charge 2", "lost charge 2",
              "repeat charge 50", "reject charge"]
    plan(*(line for key, fault in zip("abcdef", faults) for line in (
        f"+100 effect-{fault}", f'+0 call payment {key} start {{"cents":1}}')),
        "+0 effect-late Wallet.add 70", '+0 call Wallet w add {"cents":1}', "+0 pause-worker 500")
    explore("bank", app, test, horizon=timedelta(days=2))
    assert sorted(map(keys.count, set(keys))) == [1, 1, 1, 2, 3]
    timeline = capfd.readouterr().err
    for text in ("runs, late", "the response takes 50 ms", "attempt 2 [1] fails without running",
                 "but reports a failure", "as a late repeat", "fails permanently", "by 70 ms"):
        assert text in timeline


def test_time_passes_after_the_plan_and_an_unknown_step_is_named(tmp_path):
    def test(t):
        t.may_fail("chrage")
        t.run()
        run = t.client.workflow(payment, "p")
        run.start(3)
        assert run.result() == 3

    with pytest.warns(UserWarning, match="no step named chrage"):
        explore("bank", app, test, seeds=1, actions=1, directory=tmp_path)


@pytest.mark.parametrize("test, text", [
    (lambda t: None, "must call run"),
    (lambda t: (t.run(), t.may_fail("charge")), "call may_fail before run"),
    (lambda t: t.may_call(Wallet, "ab", Wallet.add, 1), "a list of keys"),
    (lambda t: t.may_call(Wallet, ["a"], Wallet.notify), "is internal"),
    (lambda t: t.may_call(payment, ["p"], "start"), "needs the argument 'cents'"),
    (lambda t: t.may_upgrade(app), "a version above 1")])
def test_a_mistake_in_the_test_ends_the_exploration(test, text):
    with pytest.raises((TypeError, ValueError, RuntimeError), match=text):
        explore("bank", app, test, actions=1)


def test_a_planted_bug_is_found():
    assert 'breaks "nuts add up"' in planted_bugs.report_of(planted_bugs.BUGS[1])
