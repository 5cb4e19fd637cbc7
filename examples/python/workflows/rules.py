"""A wrong and a right workflow for each rule of docs/concepts/replay.md."""

import random
import uuid
from datetime import timedelta

import troupe

DAY = timedelta(days=1)
requests: list[str] = []  # What the outside world has received.


def send_mail(text: str) -> None:
    requests.append(text)


def fetch_price() -> int:
    return 500


def post_charge(cents: int, idempotency_key: str) -> None:
    if (request := f"charge {cents} {idempotency_key}") not in requests:
        requests.append(request)


def reserve() -> None:
    requests.append("reserve")


def release() -> None:
    requests.append("release")


def check_fraud() -> None:
    requests.append("check fraud")


async def welcome_wrong(w: troupe.Workflow) -> None:
    send_mail("welcome")
    await w.sleep(DAY)


async def welcome_right(w: troupe.Workflow) -> None:
    await w.step("mail", send_mail, "welcome")
    await w.sleep(DAY)


async def raffle_wrong(w: troupe.Workflow) -> None:
    await w.step("mail", send_mail, f"your number is {random.random()}")
    await w.sleep(DAY)


async def raffle_right(w: troupe.Workflow) -> None:
    await w.step("mail", send_mail, f"your number is {w.random.random()}")
    await w.sleep(DAY)


async def quote_wrong(w: troupe.Workflow, days: int) -> int:
    price = 0

    def look_up() -> None:
        nonlocal price
        price = fetch_price()

    await w.step("price", look_up)
    if days:
        await w.sleep(days * DAY)
    return price


async def quote_right(w: troupe.Workflow, days: int) -> int:
    price = await w.step("price", fetch_price)
    if days:
        await w.sleep(days * DAY)
    return price


def charge_wrong(cents: int) -> None:
    post_charge(cents, idempotency_key=str(uuid.uuid4()))


def charge_right(cents: int) -> None:
    post_charge(cents, idempotency_key=troupe.attempt().key)


async def hold_wrong(w: troupe.Workflow) -> None:
    await w.step("reserve", reserve)
    try:
        await w.sleep(DAY)
    finally:
        await w.step("release", release)


async def hold_right(w: troupe.Workflow) -> None:
    await w.step("reserve", reserve).cleanup(release)
    await w.sleep(DAY)


async def booking_v1(w: troupe.Workflow) -> None:
    await w.step("reserve", reserve)
    await w.sleep(DAY)


async def booking_v2_wrong(w: troupe.Workflow) -> None:
    await w.step("check fraud", check_fraud)
    await w.step("reserve", reserve)
    await w.sleep(DAY)


async def booking_v2_right(w: troupe.Workflow) -> None:
    if w.version >= 2:
        await w.step("check fraud", check_fraud)
    await w.step("reserve", reserve)
    await w.sleep(DAY)
