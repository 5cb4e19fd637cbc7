"""What the SDK computes at its first use, when threads meet there or the computation fails."""

import contextlib
import random
import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from types import SimpleNamespace

import pytest

import troupe
from troupe._values import codecs as _values
from troupe._definitions import workflows as _workflow_types
from troupe._definitions.actors import type_of
from troupe._workflow.live.executions import Execution
from troupe._values.codecs import Types

SECONDS_MAX = 10


class Gate:
    """Holds the first thread that passes it."""

    def __init__(self):
        self._reached, self._opened = threading.Event(), threading.Event()

    def before(self, function):
        def held(*args, **kwargs):
            if not self._reached.is_set():
                self._reached.set()
                assert self._opened.wait(SECONDS_MAX), "another thread waits for this one"
            return function(*args, **kwargs)
        return held

    @contextlib.contextmanager
    def holding(self, work):
        with ThreadPoolExecutor(1) as pool:
            future = pool.submit(work)
            assert self._reached.wait(SECONDS_MAX)
            try:
                yield future
            finally:
                self._opened.set()

    def race(self, work):
        """The results of the held thread, and of one that overtakes it."""
        with self.holding(work) as first:
            second = work()
        return first.result(), second


def payment(factory):
    @dataclass
    class Pay:
        cents: int = field(default_factory=factory)
    return Pay


@dataclass
class Leaf:
    tree: "Tree | None" = None


@dataclass
class Tree:
    leaf: Leaf | None = None
    size: int = field(default_factory=int)


def test_a_struct_has_its_fields_while_another_thread_compiles_it():
    gate, known = Gate(), Types()
    pay = payment(gate.before(int))
    assert gate.race(lambda: known.struct(pay).decode({"cents": 500})) == (pay(500), pay(500))


def test_a_struct_is_not_shared_before_the_struct_that_it_refers_back_to(monkeypatch):
    gate, known = Gate(), Types()
    monkeypatch.setattr(Tree.__dataclass_fields__["size"], "default_factory", gate.before(int))
    with gate.holding(lambda: known.struct(Tree)):
        assert known.struct(Leaf).decode({"tree": {"size": 5}}).tree.size == 5


@pytest.mark.parametrize("failure", [OSError, KeyboardInterrupt])
def test_a_failed_compilation_leaves_no_codec(failure):
    failures, known = [failure], Types()

    def default():
        if failures:
            raise failures.pop()
        return 0

    pay = payment(default)
    with pytest.raises(failure):
        known.struct(pay)
    assert known.struct(pay).encode(pay(500)) == {"cents": 500}


def test_a_failed_compilation_keeps_the_structs_of_other_threads():
    gate, known = Gate(), Types()
    with gate.holding(lambda: known.struct(payment(gate.before(str)))) as failing:
        known.struct(Tree)
    assert isinstance(failing.exception(), troupe.DefinitionError)
    assert set(known.structs) == {Tree, Leaf}


def test_the_structs_can_be_listed_while_another_thread_adds_one():
    gate, known = Gate(), Types()
    known.struct(Tree)
    with gate.holding(lambda: list(map(gate.before(_values.struct_name), known.structs))) as names:
        known.struct(payment(int))
    assert names.result() == ["Leaf", "Tree"]


def test_an_actor_can_be_saved_after_two_threads_have_compiled_its_tables():
    gate = Gate()
    pay = payment(gate.before(int))

    @troupe.App("a").actor
    class Ledger:
        rows: troupe.Table[str, pay]

    declared = type_of(Ledger)
    assert [declared.save(each, {}) for each in gate.race(lambda: declared.load({}))] == [{}, {}]


def test_two_threads_give_a_workflow_one_status_struct(monkeypatch):
    gate, app = Gate(), troupe.App("a")
    monkeypatch.setattr(_workflow_types, "make_dataclass",
                        gate.before(_workflow_types.make_dataclass))

    @app.workflow
    async def job(w: troupe.Workflow) -> None:
        pass

    first, second = gate.race(app.schema)
    assert first == second


def test_the_threads_of_an_attempt_draw_different_random_numbers(monkeypatch):
    gate, execution = Gate(), Execution.__new__(Execution)
    execution.plan = SimpleNamespace(key="k")
    monkeypatch.setattr(random, "Random", gate.before(random.Random))
    first, second = gate.race(lambda: execution.generator.random())
    assert first != second
