from datetime import timedelta

import pytest

pytest.importorskip("pydantic_ai", reason="it needs the SDK's extra pydantic-ai")

from pydantic_ai.models.test import TestModel  # noqa: E402

from support_agent import MODEL, Approve, app, durability, refunds, ticket  # noqa: E402


def test_a_refund_waits_for_approval_and_is_paid_once(troupe_simulation):
    durability.register_model(MODEL, TestModel(custom_output_text="You have your money back."))
    sim = troupe_simulation(app)
    sim.fail_step("support.model")
    sim.repeat_step("support.tool.refund")
    run = sim.client.workflow(ticket, "t1")
    run.start(customer="Ann", question="Please refund my last order.")
    sim.advance(timedelta(days=1))
    assert not refunds

    sim.kill_worker()
    run.signal(Approve(ok=True))
    assert run.result() == "You have your money back."
    assert len(refunds) == 1
