from xml.etree import ElementTree

import failover


def test_the_counter_survives_both_kills_and_is_drawn():
    run = failover.record(calls_between_kills=2)
    shown = "".join(ElementTree.fromstring(failover.draw(run)).itertext())
    assert failover.TITLE.format(calls=6, count=6) in shown
    assert shown.count("kill -9") == 2
